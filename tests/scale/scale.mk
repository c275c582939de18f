SCALE_PROGRAMS := $(BUILD)/tests/scale/counts $(BUILD)/tests/scale/crowd
-include $(wildcard $(BUILD)/tests/scale/*.d)

$(SCALE_PROGRAMS): %: %.o $(BUILD)/tests/scale/layout.o $(filter-out %/main.o,$(SIM_OBJECTS)) $(ARCHIVE)
	@echo "  LINK  $@"
	$(Q)$(CC) $(LDFLAGS) $^ $(SIM_LDLIBS_$(VARIANT)) $(LDLIBS) -o $@

tests: $(SCALE_PROGRAMS)

.PHONY: sim-scale
sim-scale: ## what transactions and rest cost with 3 to 1,000 participants, with plots; PARTS="load losses rest plot" OUT=DIR
	@$(MAKE) --no-print-directory deps
	@$(call install-missing,valgrind gnuplot-nox)
	@$(MAKE) --no-print-directory $(PARALLEL) all $(SCALE_PROGRAMS)
	@bash tests/scale/run $(BUILD) $(or $(OUT),$(BUILD)/scale) $(PARTS)
