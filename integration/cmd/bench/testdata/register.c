/* Registers as many callbacks as its argument says. */
#include <stdio.h>
#include <stdlib.h>

#include "cssc.h"

static void ignore(const cssc_callparam_t *call_args, cssc_call_tag_t call_tag)
{
    (void)call_args;
    (void)call_tag;
}

int main(int argc, char **argv)
{
    for (int i = 0; argc == 2 && i < atoi(argv[1]); i++) {
        char name[32];
        cssc_regparam_t one = {.component_name = name, .callback_func = ignore, .sequence = CSSC_SHUT, .level = 1};

        snprintf(name, sizeof name, "c%d", i);
        if (cssc_register(&one) != CSSC_OK) {
            fprintf(stderr, "%s\n", cssc_error_text());
            return 1;
        }
    }
    return 0;
}
