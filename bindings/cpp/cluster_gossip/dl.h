/* Cluster Gossip for C11 and C++17 without linking the library: a table of its functions, filled
 * at run time with dlopen and dlsym. Needs cluster_gossip.h for the types. With glibc before
 * 2.34, link -ldl.
 *
 *     cluster_gossip_dl gossip;
 *     char message[CLUSTER_GOSSIP_DL_MESSAGE];
 *     if (cluster_gossip_dl_open(&gossip, NULL, message, sizeof message) != 0) {
 *         complain(message);
 *         return;
 *     }
 *     gossip.gossip_open_text("cluster=shop", &node, NULL, 0); */
#ifndef CLUSTER_GOSSIP_DL_H
#define CLUSTER_GOSSIP_DL_H

#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster_gossip.h"
#include "functions.h"

/* The library that is loaded if neither a path nor the environment variable names a file. */
#ifdef __APPLE__
#define CLUSTER_GOSSIP_DL_SONAME "libcluster_gossip.1.dylib"
#else
#define CLUSTER_GOSSIP_DL_SONAME "libcluster_gossip.so.1"
#endif
/* The environment variable that names the file of the library. */
#define CLUSTER_GOSSIP_DL_VARIABLE "CLUSTER_GOSSIP_LIBRARY"
/* Size in bytes of a buffer for messages of cluster_gossip_dl_open. Holds two paths of usual
 * length; longer messages are cut. */
#define CLUSTER_GOSSIP_DL_MESSAGE 1024

#ifdef __cplusplus
#define CLUSTER_GOSSIP_DL_MEMBER(name) decltype(&::name) name;
#else
#define CLUSTER_GOSSIP_DL_MEMBER(name) __typeof__(&name) name;
#endif

/* The functions of the library under their own names. Copies stay valid until
 * cluster_gossip_dl_close. */
typedef struct cluster_gossip_dl {
    void *handle; /* from dlopen; NULL if closed */
    CLUSTER_GOSSIP_FUNCTIONS(CLUSTER_GOSSIP_DL_MEMBER)
} cluster_gossip_dl;

#undef CLUSTER_GOSSIP_DL_MEMBER

/* Finds a function and writes its address to *function. Returns 0 if there is none. Copies the
 * bytes, because ISO C does not convert the void * of dlsym to a function pointer. */
static inline int cluster_gossip_dl_find(void *handle, const char *name, void *function,
                                         size_t size) {
    void *const found = dlsym(handle, name);
    if (found == NULL || size != sizeof found) return 0;
    memcpy(function, &found, size);
    return 1;
}

/* Loads the library and fills the table. Returns 0 on success, otherwise -1.
 *
 * Loads `path`; if it is NULL, the file that CLUSTER_GOSSIP_LIBRARY names; if that is not set or
 * empty, libcluster_gossip.so.1 as the system finds it. If that file fails, no other is tried,
 * so that a wrong path is noticed.
 *
 * On failure *out is all zero, and message receives the error, cut to capacity bytes with its
 * NUL. message may be NULL if capacity is 0. */
static inline int cluster_gossip_dl_open(cluster_gossip_dl *out, const char *path, char *message,
                                         size_t capacity) {
    const char *name = path;
    const char *why;
    const char *missing = NULL;
    uint32_t found;
    cluster_gossip_dl table;

    memset(&table, 0, sizeof table);
    memset(out, 0, sizeof *out);
    if (capacity > 0) message[0] = '\0';
    if (name == NULL) {
        name = getenv(CLUSTER_GOSSIP_DL_VARIABLE);
        if (name != NULL && name[0] == '\0') name = NULL;
    }
    if (name == NULL) name = CLUSTER_GOSSIP_DL_SONAME;

    table.handle = dlopen(name, RTLD_NOW | RTLD_LOCAL);
    if (table.handle == NULL) {
        why = dlerror();
        if (capacity > 0)
            snprintf(message, capacity, "cannot load %s: %s", name,
                     why != NULL ? why : "no reason given");
        return -1;
    }
    /* Check the version first, because a library of another version may lack functions. */
    if (!cluster_gossip_dl_find(table.handle, "gossip_abi_version", &table.gossip_abi_version,
                                sizeof table.gossip_abi_version)) {
        if (capacity > 0)
            snprintf(message, capacity,
                     "%s is not the Cluster Gossip library: it has no gossip_abi_version", name);
        dlclose(table.handle);
        return -1;
    }
    found = table.gossip_abi_version();
    if (found != GOSSIP_ABI_VERSION) {
        const unsigned long theirs = found, ours = GOSSIP_ABI_VERSION;
        if (capacity > 0)
            snprintf(message, capacity, "%s has ABI version %lu, this program was compiled for %lu",
                     name, theirs, ours);
        dlclose(table.handle);
        return -1;
    }
#define CLUSTER_GOSSIP_DL_FIND(function)                                                          \
    if (!cluster_gossip_dl_find(table.handle, #function, &table.function, sizeof table.function)) \
        missing = #function;
    CLUSTER_GOSSIP_FUNCTIONS(CLUSTER_GOSSIP_DL_FIND)
#undef CLUSTER_GOSSIP_DL_FIND
    if (missing != NULL) {
        if (capacity > 0)
            snprintf(message, capacity, "%s is older than this program: it has no %s", name,
                     missing);
        dlclose(table.handle);
        return -1;
    }
    *out = table;
    return 0;
}

/* Closes the handle of the library and clears the table. The library itself stays in memory,
 * because it is linked with "nodelete": its threads may still run. Open nodes stay open, and a
 * new cluster_gossip_dl_open finds them. */
static inline void cluster_gossip_dl_close(cluster_gossip_dl *table) {
    if (table->handle != NULL) dlclose(table->handle);
    memset(table, 0, sizeof *table);
}

#endif
