# The Java host lies in the TaskManager, once for each Flink runtime. A jar is built again when Java
# or the runtime comes or goes, and when a file is added or removed, which changes its folder.
$(GEN)/java/tools-%.txt: FORCE
	@mkdir -p $(@D)
	@deploy/javac.sh --tools $* $(INTO_TARGET)

$(GEN)/java/host-%.jar: $(shell find taskmanager/functions/java ! -name '*.md') deploy/javac.sh $(GEN)/java/tools-%.txt
	@echo CC taskmanager/functions/java for Flink $*
	@deploy/javac.sh $* $@ taskmanager/functions/java

$(BUILD)/obj/taskmanager/functions/runtime_java.o: CFLAGS_ALL += -Wa,-I$(GEN)
$(BUILD)/obj/taskmanager/functions/runtime_java.o: $(GEN)/java/host-1.20.jar $(GEN)/java/host-2.2.jar
