package weir.host;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Set;
import org.apache.flink.table.data.GenericRowData;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.extraction.ExtractionUtils;
import org.apache.flink.table.types.logical.StructuredType;
import org.apache.flink.table.types.logical.utils.LogicalTypeChecks;
import org.apache.flink.types.Row;
import org.apache.flink.types.RowKind;
import org.apache.flink.types.RowUtils;
import weir.host.RawFormat;

/** Takes a Row, a RowData or a POJO apart into its fields, and makes one from them. */
abstract class Struct {
    final List<String> names;
    final Codec[] fields;
    private final List<DataType> types;

    private Struct(List<String> names, List<DataType> types) {
        this.names = names;
        this.types = types;
        this.fields = types.stream().map(Codec::of).toArray(Codec[]::new);
    }

    /** The result may keep the array. */
    abstract Object make(Object[] values);

    abstract Object[] split(Object struct);

    static Struct of(DataType type) {
        List<String> names = LogicalTypeChecks.getFieldNames(type.getLogicalType());
        if (RowData.class.isAssignableFrom(type.getConversionClass())) {
            return new OfRowData(names, type.getChildren());
        }
        if (type.getConversionClass() == Row.class) {
            return new OfRow(names, type.getChildren());
        }
        try {
            return new OfPojo(names, type.getChildren(), ((StructuredType) type.getLogicalType()).getImplementationClass().orElseThrow());
        } catch (ReflectiveOperationException e) {
            throw new Refusal("the fields of %s cannot be reached: %s", type.getConversionClass().getName(), e);
        }
    }

    /** Like {@link #of}, but a value of any other type counts as a struct with one field of this name. */
    static Struct around(DataType type, String name) {
        boolean hasFields = LogicalTypeChecks.isCompositeType(type.getLogicalType()) && !SqlType.isView(type.getLogicalType());
        return hasFields ? of(type) : new OfValue(name, type);
    }

    /** False if null stands for a struct whose only field is NULL. */
    boolean hasOwnClass() {
        return !(this instanceof OfValue);
    }

    /** The columns as fields of state. */
    List<SqlType.Field> storedColumns(String prefix) {
        SqlType.Field[] columns = new SqlType.Field[fields.length];
        Arrays.setAll(columns, i -> new SqlType.Field(RawFormat.storedName(prefix + names.get(i), types.get(i)), fields[i].type()));
        return List.of(columns);
    }

    List<SqlType.Field> columns(String prefix) {
        SqlType.Field[] columns = new SqlType.Field[fields.length];
        Arrays.setAll(columns, i -> new SqlType.Field(prefix + names.get(i), fields[i].type()));
        return List.of(columns);
    }

    private static final class OfValue extends Struct {
        OfValue(String name, DataType type) {
            super(List.of(name), List.of(type));
        }

        @Override
        Object make(Object[] values) {
            return values[0];
        }

        @Override
        Object[] split(Object struct) {
            return new Object[] {struct};
        }
    }

    private static final class OfRow extends Struct {
        private final LinkedHashMap<String, Integer> positions = new LinkedHashMap<>();

        OfRow(List<String> names, List<DataType> types) {
            super(names, types);
            names.forEach(name -> positions.put(name, positions.size()));
        }

        @Override
        Object make(Object[] values) {
            return RowUtils.createRowWithNamedPositions(RowKind.INSERT, values, positions);
        }

        @Override
        Object[] split(Object struct) {
            Row row = (Row) struct;
            Object[] values = new Object[fields.length];
            Set<String> named = row.getFieldNames(false);
            if (named == null) {
                if (row.getArity() < values.length) {
                    throw new Refusal("it made a Row of %d fields, but the type has the fields %s", row.getArity(), names);
                }
                Arrays.setAll(values, row::getField);
                return values;
            }
            for (String name : named) {
                if (!positions.containsKey(name)) {
                    throw new Refusal("it made a Row with the field %s, but the type has the fields %s", name, names);
                }
                values[positions.get(name)] = row.getField(name);
            }
            return values;
        }
    }

    private static final class OfRowData extends Struct {
        private final RowData.FieldGetter[] getters;

        OfRowData(List<String> names, List<DataType> types) {
            super(names, types.stream().map(NestedCodecs::internal).toList());
            getters = new RowData.FieldGetter[types.size()];
            Arrays.setAll(getters, i -> RowData.createFieldGetter(types.get(i).getLogicalType().copy(true), i));
        }

        @Override
        Object make(Object[] values) {
            return GenericRowData.of(values);
        }

        @Override
        Object[] split(Object struct) {
            Object[] values = new Object[getters.length];
            Arrays.setAll(values, i -> getters[i].getFieldOrNull((RowData) struct));
            return values;
        }
    }

    /** A POJO has a constructor that takes all fields, or it has public fields or setters. */
    private static final class OfPojo extends Struct {
        private static final MethodHandles.Lookup LOOKUP = MethodHandles.lookup();

        private final MethodHandle constructor;
        private final MethodHandle[] getters;
        /** Empty if the constructor takes the fields. */
        private final MethodHandle[] setters;

        OfPojo(List<String> names, List<DataType> types, Class<?> pojo) throws ReflectiveOperationException {
            super(names, types);
            Class<?>[] classes = types.stream().map(DataType::getConversionClass).toArray(Class<?>[]::new);
            Constructor<?> whole = Overloads.choose(List.of(pojo.getConstructors()).stream().filter(each -> !each.isVarArgs()).toList(), classes);
            int count = whole == null ? 0 : classes.length;
            constructor = LOOKUP.unreflectConstructor(whole == null ? pojo.getConstructor() : whole)
                    .asType(MethodType.genericMethodType(count)).asSpreader(Object[].class, count);
            getters = new MethodHandle[classes.length];
            setters = new MethodHandle[classes.length - count];
            for (int i = 0; i < classes.length; i++) {
                Field field = ExtractionUtils.getStructuredField(pojo, names.get(i));
                getters[i] = getter(pojo, field).asType(MethodType.genericMethodType(1));
                if (whole == null) {
                    setters[i] = setter(pojo, field).asType(MethodType.genericMethodType(2).changeReturnType(void.class));
                }
            }
        }

        private static MethodHandle getter(Class<?> pojo, Field field) throws ReflectiveOperationException {
            if (ExtractionUtils.isStructuredFieldDirectlyReadable(field)) {
                field.trySetAccessible();
                return LOOKUP.unreflectGetter(field);
            }
            return unreflect(ExtractionUtils.getStructuredFieldGetter(pojo, field)
                    .orElseThrow(() -> new NoSuchMethodException("the getter of " + field.getName())));
        }

        private static MethodHandle setter(Class<?> pojo, Field field) throws ReflectiveOperationException {
            if (ExtractionUtils.isStructuredFieldDirectlyWritable(field)) {
                field.trySetAccessible();
                return LOOKUP.unreflectSetter(field);
            }
            return unreflect(ExtractionUtils.getStructuredFieldSetter(pojo, field)
                    .orElseThrow(() -> new NoSuchMethodException("the setter of " + field.getName())));
        }

        private static MethodHandle unreflect(Method method) throws IllegalAccessException {
            method.trySetAccessible();
            return LOOKUP.unreflect(method);
        }

        @Override
        Object make(Object[] values) {
            try {
                Object struct = (Object) constructor.invokeExact(setters.length == 0 ? values : (Object[]) null);
                for (int i = 0; i < setters.length; i++) {
                    setters[i].invokeExact(struct, values[i]);
                }
                return struct;
            } catch (Throwable fault) {
                throw Faults.<RuntimeException>rethrow(fault);
            }
        }

        @Override
        Object[] split(Object struct) {
            try {
                Object[] values = new Object[getters.length];
                for (int i = 0; i < values.length; i++) {
                    values[i] = (Object) getters[i].invokeExact(struct);
                }
                return values;
            } catch (Throwable fault) {
                throw Faults.<RuntimeException>rethrow(fault);
            }
        }
    }
}
