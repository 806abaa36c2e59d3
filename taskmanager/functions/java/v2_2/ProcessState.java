package weir.host;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.flink.table.api.DataTypes;
import org.apache.flink.table.api.dataview.ListView;
import org.apache.flink.table.api.dataview.MapView;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.types.DataType;
import org.apache.flink.types.Row;
import weir.host.RawFormat;

/**
 * The state entries of a process function, for the keys of one request. An entry that is a POJO or a
 * row has a column for each field, and is absent when all of them are NULL, as in Flink. A view is a
 * map of the engine, and has one column that tells whether it has entries, or for a list how many.
 */
final class ProcessState {
    private static final int MAP = 0;
    private static final int LIST = 1;

    final List<SqlType.Field> fields = new ArrayList<>();
    final List<Runner.MapState> maps = new ArrayList<>();
    private final Runner runner;
    private final Frames frames;
    private final List<Entry> entries = new ArrayList<>();
    private final Column[] columns;
    private final Rows written;
    private byte[] exists;
    /** For each key and entry, its object or its StoredMap. A key's array is null until the key is used. */
    private Object[][] values;

    /** The struct is null for a view. Only a view has a map and codecs, and only a MapView has keys. */
    private record Entry(String name, Class<?> javaClass, int firstColumn, Struct struct, int map, Codec keys, Codec values) {}

    ProcessState(Runner runner, Frames frames) {
        this.runner = runner;
        this.frames = frames;
        List<Codec> codecs = new ArrayList<>();
        runner.binding.states.forEach((name, info) -> {
            DataType type = info.type();
            if (SqlType.isView(type.getLogicalType())) {
                addView(name, type, codecs);
                return;
            }
            Struct struct = Struct.of(type);
            entries.add(new Entry(name, type.getConversionClass(), codecs.size(), struct, -1, null, null));
            fields.addAll(struct.storedColumns(name + "_"));
            codecs.addAll(List.of(struct.fields));
        });
        columns = Column.of(codecs.toArray(new Codec[0]));
        written = new Rows(codecs.toArray(new Codec[0]));
    }

    private void addView(String name, DataType type, List<Codec> codecs) {
        List<DataType> parts = type.getChildren().get(0).getChildren();
        Codec keys = parts.size() == 2 ? Codec.of(parts.get(0)) : null;
        Codec content = Codec.of(parts.get(parts.size() - 1));
        Codec size = Codec.of(DataTypes.BIGINT());
        entries.add(new Entry(name, type.getConversionClass(), codecs.size(), null, maps.size(), keys, content));
        String stored = RawFormat.storedName(name, type);
        maps.add(new Runner.MapState(stored, keys != null ? MAP : LIST, (keys != null ? keys : size).type(), content.type()));
        fields.add(new SqlType.Field(name + (keys != null ? "_used" : "_size"), size.type()));
        codecs.add(size);
    }

    List<Class<?>> classes() {
        return entries.stream().<Class<?>>map(Entry::javaClass).toList();
    }

    int indexOf(String name) {
        return entries.stream().map(Entry::name).toList().indexOf(name);
    }

    /** Reads the request's {@code states}. */
    void load(In request) {
        exists = request.bytes();
        Column.load(columns, request);
        values = new Object[exists.length][];
    }

    /** Stores what the function gets for a key's entries, beginning at an index of the array. */
    void lend(int key, Object[] into, int at) throws ReflectiveOperationException {
        for (int i = 0; i < entries.size(); i++) {
            Entry entry = entries.get(i);
            Object[] own = valuesOf(key);
            if (own[i] == null) {
                boolean isRow = entry.javaClass == Row.class || RowData.class.isAssignableFrom(entry.javaClass);
                own[i] = isRow ? entry.struct.make(new Object[entry.struct.fields.length]) : entry.javaClass.getConstructor().newInstance();
            }
            into[at + i] = entry.struct != null ? own[i] : viewOf(entry, (StoredMap) own[i]);
        }
    }

    /** Ends a call of the function. As in Flink, the entries that it asked to clear are cleared only now. */
    void takeBack(int key, boolean[] cleared) {
        for (int i = 0; i < entries.size(); i++) {
            Struct struct = entries.get(i).struct;
            if (struct == null && cleared[i]) {
                ((StoredMap) values[key][i]).clear();
            } else if (struct != null && (cleared[i] || isAllNull(struct.split(values[key][i])))) {
                values[key][i] = null;
            }
            cleared[i] = false;
        }
    }

    /** Writes {@code states}, and the edits of maps. */
    void write(Out answer) {
        Out edits = new Out();
        int editCount = 0;
        answer.i32(values.length);
        for (int key = 0; key < values.length; key++) {
            Object[] row = new Object[columns.length];
            for (int i = 0; i < entries.size(); i++) {
                Entry entry = entries.get(i);
                Object value = valuesOf(key)[i];
                if (entry.struct == null) {
                    long size = ((StoredMap) value).finish(entry.keys == null);
                    row[entry.firstColumn] = size == 0 ? null : size;
                    editCount += ((StoredMap) value).writeEdits(edits);
                } else if (value != null) {
                    System.arraycopy(entry.struct.split(value), 0, row, entry.firstColumn, entry.struct.fields.length);
                }
            }
            answer.flag(!isAllNull(row));
            written.add(row);
        }
        written.drainTo(answer);
        answer.i32(editCount).raw(edits);
        values = null;
    }

    private Object[] valuesOf(int key) {
        if (values[key] == null) {
            values[key] = entries.stream().map(entry -> read(entry, key)).toArray();
        }
        return values[key];
    }

    private Object read(Entry entry, int key) {
        if (entry.struct == null) {
            Long size = (Long) columns[entry.firstColumn].get(key);
            return new StoredMap(runner, frames, key, entry.map, size == null ? 0 : size);
        }
        Object[] parts = new Object[entry.struct.fields.length];
        boolean isPresent = false;
        for (int i = 0; exists[key] != 0 && i < parts.length; i++) {
            isPresent |= !columns[entry.firstColumn + i].isNull(key);
            parts[i] = columns[entry.firstColumn + i].getField(key);
        }
        return isPresent ? entry.struct.make(parts) : null;
    }

    /** As in Flink, getList and getMap give copies, and setList and setMap replace the entries. */
    private static Object viewOf(Entry entry, StoredMap stored) {
        return entry.keys == null ? new StoredListView(stored.asList(entry.values)) : new StoredMapView(stored.asMap(entry.keys, entry.values));
    }

    private static final class StoredListView extends ListView<Object> {
        StoredListView(List<Object> stored) {
            super.setList(stored);
        }

        @Override
        public List<Object> getList() {
            return new ArrayList<>(super.getList());
        }

        @Override
        public void setList(List<Object> list) {
            clear();
            super.getList().addAll(list);
        }
    }

    private static final class StoredMapView extends MapView<Object, Object> {
        StoredMapView(Map<Object, Object> stored) {
            super.setMap(stored);
        }

        @Override
        public Map<Object, Object> getMap() {
            return new HashMap<>(super.getMap());
        }

        @Override
        public void setMap(Map<Object, Object> map) {
            clear();
            super.getMap().putAll(map);
        }
    }

    private static boolean isAllNull(Object[] values) {
        for (Object value : values) {
            if (value != null) {
                return false;
            }
        }
        return true;
    }
}
