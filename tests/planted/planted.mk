.PHONY: planted
planted: $(BUILD)/tests/scenario/scenario $(BUILD)/tests/unit/test_rescue ## plant bugs in forced outcomes and rescues: do the tests find them?
	@tests/planted/run $(BUILD) '$(CC) -std=c11 -w -D_GNU_SOURCE $(INC) $(LDFLAGS)' '$(LDLIBS) -lcmocka'
