/* Tests that the header's macros work in #if, in switch and as sizes. tests/repo/header.rs
 * checks their numbers. */
#include "check.h"

#if GOSSIP_ABI_VERSION < 1
#error "GOSSIP_ABI_VERSION is for the preprocessor too"
#endif
#if GOSSIP_VERSION_NUMBER < 0x00010000
#error "GOSSIP_VERSION_NUMBER is for the preprocessor too"
#endif
#if !defined(GOSSIP_NUL) || !defined(GOSSIP_ERRBUF)
#error "GOSSIP_NUL and GOSSIP_ERRBUF are macros"
#endif

TEST(version_number_is_the_librarys_version) {
    unsigned major, minor, patch;
    CHECK_EQ(sscanf(gossip_version(), "%u.%u.%u", &major, &minor, &patch), 3);
    CHECK_EQ(GOSSIP_VERSION_NUMBER, (major << 24) | (minor << 16) | (patch << 8));
    CHECK_EQ(gossip_abi_version(), GOSSIP_ABI_VERSION);
}

TEST(nul_is_no_length_that_could_be_meant) {
    CHECK(GOSSIP_NUL == SIZE_MAX);
    CHECK_EQ(GOSSIP_ERRBUF, 512);
}

/* Statuses are constants that `case` accepts, negative ones too. */
static const char *end_of(gossip_status status) {
    switch (status) {
        case GOSSIP_OK: return "success";
        case GOSSIP_ERR_TIMEOUT: return "timeout";
        default: return "failure";
    }
}

TEST(statuses_are_cases_of_a_switch) {
    CHECK_TEXT(end_of(gossip_status_at(0)), "success");
    CHECK_TEXT(end_of(GOSSIP_ERR_TIMEOUT), "timeout");
    CHECK_TEXT(end_of(GOSSIP_ERR_CLOSED), "failure");
}

int main(void) {
    RUN(version_number_is_the_librarys_version);
    RUN(nul_is_no_length_that_could_be_meant);
    RUN(statuses_are_cases_of_a_switch);
    return check_end();
}
