# What a user's program in C is built with, laid out as it is installed. The Makefile includes this file.
# The library is the same in every variant of the build: programs link it without a sanitizer, on any processor.
# It has no line tables, which keeps its frames out of the stack that a failure shows.
SDK_C := $(BUILD)/sdk/c
SDK_C_OBJ := $(patsubst client/sdk/c/%.c,$(BUILD)/obj/sdk/%.o,$(wildcard client/sdk/c/*.c))
SDK_C_FILES := $(addprefix $(SDK_C)/,include/weir.h include/weir_internal.h lib/libweir.a lib/pkgconfig/weir.pc)

.PHONY: sdk-c
all: sdk-c
sdk-c: $(SDK_C_FILES) ## weir.h, libweir.a and weir.pc, in build/sdk/c

$(BUILD)/obj/sdk/%.o: client/sdk/c/%.c
	@$(CHECK_CC)mkdir -p $(@D)
	@echo CC $<
	@$(CC) $(DIALECT) -O2 $(SAME_RESULTS) -fno-strict-aliasing -D_GNU_SOURCE -I. -Iclient/sdk/c $(HARDEN) $(WARN) -MD -MP -c -o $@ $<

$(SDK_C)/lib/libweir.a: $(SDK_C_OBJ)
	@mkdir -p $(@D)
	@rm -f $@
	@$(AR) rcs $@ $^

$(SDK_C)/include/%.h: client/sdk/c/%.h
	@install -D -m 644 $< $@

$(SDK_C)/lib/pkgconfig/weir.pc: client/sdk/c/weir.pc.in common/base/version.h
	@mkdir -p $(@D)
	@sed "s/@VERSION@/$$(sed -n 's/^#define WEIR_VERSION "\(.*\)"/\1/p' common/base/version.h)/" $< > $@

# The linters compile these files as they do all others.
$(addprefix $(BUILD)/,obj/client/sdk/%.o headers/client/sdk/%.ok obj/tests/integration/%.o obj/tests/bench/code/%.o): CFLAGS_ALL += -Iclient/sdk/c
