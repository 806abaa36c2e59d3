# The jar that Flink programs run with lies in the client, once for each Flink runtime. It logs as the
# Java host does, and shares the classes of a DataStream job's plan and of RAW values with it.
FLINK_CLIENT_SOURCES := client/sdk/flink $(addprefix taskmanager/functions/java/,chain/plan raw Refusal.java StaticLoggerBinder.java)

$(GEN)/java/client-%.jar: $(shell find $(FLINK_CLIENT_SOURCES) ! -name '*.md') deploy/javac.sh $(GEN)/java/tools-%.txt
	@echo CC client/sdk/flink for Flink $*
	@deploy/javac.sh $* $@ $(FLINK_CLIENT_SOURCES)

$(BUILD)/obj/client/flink/flink_launch.o: CFLAGS_ALL += -Wa,-I$(GEN)
$(BUILD)/obj/client/flink/flink_launch.o: $(GEN)/java/client-1.20.jar $(GEN)/java/client-2.2.jar
