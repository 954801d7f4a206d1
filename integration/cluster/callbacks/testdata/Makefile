BUILD   := $(abspath ../../../../build/tiers)
LIBCSSC := ../../../../contrib/libcssc

$(BUILD)/logic: logic.c $(wildcard $(LIBCSSC)/*.[ch])
	@$(MAKE) -s -C $(LIBCSSC) all BUILD=$(BUILD)
	@$(CC) -std=gnu11 -D_GNU_SOURCE -Wall -Wextra -Werror -pthread -I$(LIBCSSC) -o $@ logic.c -L$(BUILD) -lcssc -lsystemd
