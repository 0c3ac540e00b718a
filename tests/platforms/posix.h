/* The POSIX functions that the C tests use and MinGW lacks. */
#ifdef _WIN32
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define setenv(name, value, overwrite) _putenv_s(name, value)
#define unsetenv(name) _putenv_s(name, "")

static inline char *strsep(char **rest, const char *separators) {
    char *word = *rest;
    *rest = word != NULL ? strpbrk(word, separators) : NULL;
    if (*rest != NULL) *(*rest)++ = '\0';
    return word;
}

static inline long getline(char **line, size_t *capacity, FILE *file) {
    size_t length = 0;
    for (int next = 0; next != '\n' && (next = getc(file)) != EOF;) {
        if (length + 2 > *capacity) {
            *capacity = 2 * (length + 2);
            *line = realloc(*line, *capacity);
            if (*line == NULL) abort();
        }
        (*line)[length++] = (char)next;
        (*line)[length] = '\0';
    }
    return length > 0 ? (long)length : -1;
}
#endif
