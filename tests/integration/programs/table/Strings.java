import static org.apache.flink.table.api.Expressions.$;
import static org.apache.flink.table.api.Expressions.concat;
import static org.apache.flink.table.api.Expressions.concatWs;
import static org.apache.flink.table.api.Expressions.jsonObject;
import static org.apache.flink.table.api.Expressions.lit;

import org.apache.flink.table.api.JsonOnNull;

public class Strings {
    public static void main(String[] arguments) throws Exception {
        Shop.show(Shop.streaming().fromValues(" Hello, World ", "a%b").select(
                $("f0").trim(), $("f0").trimLeading(), $("f0").trimTrailing(" "), $("f0").lowerCase(), $("f0").substring(2, 3),
                $("f0").charLength(), $("f0").like("%World%"), $("f0").similar("a_b"), lit("o").position($("f0")), $("f0").replace("l", "L"),
                $("f0").overlay("xx", 2, 1), concat($("f0"), "!"), concatWs("-", $("f0"), "z"), $("f0").regexpExtract("(l+)", 1),
                $("f0").lpad(4, "*"), $("f0").md5(), $("f0").initCap(), $("f0").splitIndex(",", 0), $("f0").toBase64(),
                lit("{\"a\": 1}").jsonValue("$.a"), jsonObject(JsonOnNull.NULL, "k", $("f0")), $("f0").isJson()));
    }
}
