package weir.host;

import java.net.MalformedURLException;
import java.util.List;

/**
 * A call in a query, as DESCRIBE and OPEN tell it: the function's name in SQL, its class and the
 * arguments. Of its files, those whose names end in ".ser" are serialized objects, and the rest jars.
 * The request is empty, unless the call is about a hosted table ({@link TableRequest}).
 */
record Call(String name, String className, List<String> jarNames, JarLoader loader, List<File> objects, boolean declaresTypes,
        List<Argument> arguments, String request) {
    static final int CONSTANT = 1;
    static final int TABLE = 2;

    /** The constant is null if it is NULL, or if the argument is none. Only a table has keys and a time column. */
    record Argument(String name, String column, int form, SqlType type, byte[] constant, List<String> keys, String timeColumn) {
        static Argument read(In in) {
            String name = in.text();
            String column = in.text();
            int form = in.u8();
            SqlType type = SqlType.read(in);
            byte[] constant = form == CONSTANT ? in.item() : null;
            List<String> keys = form == TABLE ? in.list(In::text) : List.of();
            return new Argument(name, column, form, type, constant, keys, form == TABLE ? in.text() : "");
        }

        boolean isNull() {
            return type.id() == SqlType.NULL || form == CONSTANT && constant == null;
        }
    }

    record File(String name, String path) {
        boolean isObject() {
            return name.endsWith(".ser");
        }
    }

    /** The call of a hosted table's lookup without the table's options. */
    Call withOnlyKeys() {
        return new Call(name, className, jarNames, loader, objects, declaresTypes, arguments.stream().filter(key -> key.form() != CONSTANT).toList(), request);
    }

    static Call read(In in) throws MalformedURLException {
        String name = in.text();
        String className = in.text();
        List<File> files = in.list(file -> new File(file.text(), file.text()));
        List<File> jars = files.stream().filter(file -> !file.isObject()).toList();
        String request = in.text();
        boolean declaresTypes = !in.list(SqlType.Field::read).isEmpty();
        if (in.u8() != 0) {
            SqlType.read(in);
            declaresTypes = true;
        }
        JarLoader loader = JarLoader.of(jars.stream().map(File::path).toList());
        return new Call(name, className, jars.stream().map(File::name).toList(), loader, files.stream().filter(File::isObject).toList(),
                declaresTypes, in.list(Argument::read), request);
    }
}
