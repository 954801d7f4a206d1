cssc_strerror(3)

# NAME

cssc_strerror - the meaning of an error in a few words

# SYNOPSIS

```
#include <cssc.h>

const char *cssc_strerror(cssc_error_t error);
```

# DESCRIPTION

*cssc_strerror*() returns a short English description of the error. The text is never freed or changed.

# SEE ALSO

*libcssc*(3), *cssc_error_text*(3)
