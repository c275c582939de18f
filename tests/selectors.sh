# shellcheck shell=bash
# Removes the inherited variables that select, shorten or silence tests. The gate and the release tests source this file.
unset MAKEFLAGS TEST SEED SEEDS SAMPLE STRIDE CASES ONLY SCENARIO MUTANTS MODEL_ONLY FILES SINCE FORMAT_ONLY ANALYZER_NODES \
    DISTANT KILLS LANGUAGES ROUNDS HANDOVERS ORDERS POINTS TARGETS VARIANT MEMORY_DIR {A,L,T,UB}SAN_OPTIONS
