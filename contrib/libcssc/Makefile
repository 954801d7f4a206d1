# SPDX-License-Identifier: Apache-2.0
# libcssc: make, make check, make install PREFIX=… LIBDIR=… DESTDIR=…
# Needs a C11 compiler with GNU extensions, pkg-config and libsystemd 249 or later.

SHELL       := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := all

PREFIX     ?= /usr
MULTIARCH  := $(shell $(CC) -print-multiarch 2>/dev/null)
LIBDIR     ?= $(PREFIX)/lib$(if $(MULTIARCH),/$(MULTIARCH))
INCLUDEDIR ?= $(PREFIX)/include
DESTDIR    ?=
BUILD      ?= ../../build/libcssc
VERSION    ?= $(shell ../packages/version.sh)
PKG_CONFIG ?= pkg-config

# The number of the interface: a binary made with one works with no other. FILE tells builds
# of the same interface apart.
SONAME := libcssc.so.0
FILE   := $(SONAME).0.0

CFLAGS   ?= -O2 -g
CSSC_CFLAGS := -std=gnu11 -Wall -Wextra -Werror -Wconversion -Wshadow -Wstrict-prototypes -Wmissing-prototypes \
               -Wpointer-arith -Wcast-qual -Wvla -Wformat=2 -Wundef -fvisibility=hidden -fPIC -pthread \
               $(shell $(PKG_CONFIG) --cflags libsystemd)
CSSC_LDFLAGS := -shared -Wl,-soname,$(SONAME) -Wl,--version-script=libcssc.map -Wl,--no-undefined -Wl,-z,relro -Wl,-z,now \
                -Wl,--as-needed -pthread
LIBS := $(shell $(PKG_CONFIG) --libs libsystemd)

SOURCES := $(sort $(wildcard *.c))
OBJECTS := $(SOURCES:%.c=$(BUILD)/%.o)

.PHONY: all
all: $(BUILD)/libcssc.so $(BUILD)/libcssc.pc

$(BUILD)/%.o: %.c cssc.h internal.h Makefile
	@mkdir -p $(@D)
	@$(CC) $(CPPFLAGS) $(CFLAGS) $(CSSC_CFLAGS) -c $< -o $@

$(BUILD)/$(FILE): $(OBJECTS) libcssc.map
	@$(CC) $(CFLAGS) $(LDFLAGS) $(CSSC_LDFLAGS) -o $@ $(OBJECTS) $(LIBS)

$(BUILD)/libcssc.so: $(BUILD)/$(FILE)
	@ln -sf $(FILE) $(BUILD)/$(SONAME)
	@ln -sf $(SONAME) $@

# The version and the folders are variables, whose changes make cannot see.
.PHONY: $(BUILD)/libcssc.pc
$(BUILD)/libcssc.pc: libcssc.pc.in
	@mkdir -p $(@D); rm -f $@
	@sed -e 's|@PREFIX@|$(PREFIX)|' -e 's|@LIBDIR@|$(LIBDIR)|' -e 's|@INCLUDEDIR@|$(INCLUDEDIR)|' -e 's|@VERSION@|$(VERSION)|' $< > $@

# What the tests play the program with.
.PHONY: player
player: $(BUILD)/player

$(BUILD)/player: test/driver.c test/commands.c test/driver.h $(BUILD)/libcssc.so
	@$(CC) $(CPPFLAGS) $(CFLAGS) $(CSSC_CFLAGS) -I. -o $@ test/driver.c test/commands.c -L$(BUILD) -lcssc -Wl,-rpath,'$$ORIGIN'

.PHONY: install
install: all
	@install -D -m 0644 $(BUILD)/$(FILE) $(DESTDIR)$(LIBDIR)/$(FILE)
	@ln -sf $(FILE) $(DESTDIR)$(LIBDIR)/$(SONAME)
	@ln -sf $(SONAME) $(DESTDIR)$(LIBDIR)/libcssc.so
	@install -D -m 0644 cssc.h $(DESTDIR)$(INCLUDEDIR)/cssc.h
	@install -D -m 0644 $(BUILD)/libcssc.pc $(DESTDIR)$(LIBDIR)/pkgconfig/libcssc.pc

.PHONY: clean
clean:
	rm -rf $(BUILD)
