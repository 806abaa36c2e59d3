#include "common/catalog/password.h"

#include <check.h>

#define PLAIN "org.apache.kafka.common.security.plain.PlainLoginModule required "
#define STORED "${secret:a4ac80255194046291a0-0123456789abcdef}"

static const struct {
    const char *key, *value;
    const char *found; /* each password as it is decoded, in brackets; a reference in parentheses; ? if it is suspected */
    const char *blank;
} cases[] = {
    {"password", "a'b ${c", "[a'b ${c]", "*"},
    {"password", "", "[]", "*"},
    {"password", "${env:P}", "(${env:P})", "*"},
    {"properties.ssl.key.PASSWORD", "x", "[x]", "*"},
    {"value.avro-confluent.basic-auth.user-info", "me:x", "[me:x]", "*"},
    {"aws.credentials.basic.sessiontoken", "x", "[x]", "*"},
    {"http.sink.header.authorization", "Bearer x", "[Bearer x]", "*"},
    {"http.sink.header.X-Api-Token", "x", "[x]", "*"},
    {"http.sink.header.X-Page-Token", "x", "?[x]", "x"},
    {"http.sink.header.X-Page-Token", STORED, "?(" STORED ")", "*"},
    {"http.sink.header.X-Forwarded-Host", "x", "", "x"},
    {"http.sink.header.Content-Type", "x", "", "x"},
    {"properties.ssl.key.pem", "x", "?[x]", "x"},
    {"fields.password", "x", "", "x"},
    {"username", "x", "", "x"},
    {"topic", "http://me:x@h", "", "http://me:x@h"},
    {"url", "http://me:a%40b@c@h:80/p@q", "[a%40b@c]", "http://me:*@h:80/p@q"},
    {"url", "http://h:80/p@q?token=x&key=y", "?[x]?[y]", "http://h:80/p@q?token=x&key=y"},
    {"url", "http://h/?sortkey=a&key={k}&token=a{k}&sig=&X-Amz-Signature=s#f", "?[a]?[s]",
     "http://h/?sortkey=a&key={k}&token=a{k}&sig=&X-Amz-Signature=s#f"},
    {"url", "http://h/?api_key=" STORED "&password=p", "?(" STORED ")[p]", "http://h/?api_key=*&password=*"},
    {"url", "http://h/?token=a;password=p", "?[a][p]", "http://h/?token=a;password=*"},
    {"url", "jdbc:postgresql://h/d?token=t", "?[t]", "jdbc:postgresql://h/d?token=t"},
    {"url", "http://me@h:80/", "?[me]", "http://me@h:80/"},
    {"url", "http://${env:U}:${file:/a/b}@h", "(${file:/a/b})", "http://${env:U}:*@h"},
    {"url", "http://h/?password={p}", "", "http://h/?password={p}"},
    {"url", "http://h/?password=a+b#c", "[a+b]", "http://h/?password=*#c"},
    {"hosts", "http://a:9200;http://me:x;y@b;https://me:@c", "[x;y][]", "http://a:9200;http://me:*@b;https://me:*@c"},
    {"url", "jdbc:mysql://h/d?user=u&password=a%26+;#%zz%00&sslpassword=", "[a& ;#%zz%00][]",
     "jdbc:mysql://h/d?user=u&password=*&sslpassword=*"},
    {"url", "jdbc:sqlserver://h;password=a&b;user=u", "[a&b]", "jdbc:sqlserver://h;password=*;user=u"},
    {"url", "${file:/open", "", "${file:/open"},
    {"properties.sasl.jaas.config", PLAIN "username=\"password=u\" password = \"a\\\"b; c\";", "[a\"b; c]",
     PLAIN "username=\"password=u\" password = \"*\";"},
    {"properties.sasl.jaas.config", PLAIN "password=a\\b username='u';", "[a\\b]", PLAIN "password=* username='u';"},
    {"properties.sasl.jaas.config", "M required clientId='i' clientSecret='s' password='open", "[s][open]",
     "M required clientId='i' clientSecret='*' password='*"},
    {"properties.sasl.jaas.config", "=; password=", "[]", "=; password=*"},
    {"properties.sasl.jaas.config", "${env:JAAS}", "", "${env:JAAS}"},
};

START_TEST(passwords_are_found_decoded_and_left_out)
{
    struct weir_arena *arena = weir_arena_create(0);
    const char *found = "";
    for (struct weir_password password = {0}; weir_password_next(cases[_i].key, cases[_i].value, &password);) {
        found = weir_arena_fmt(arena, weir_password_is_literal(password) ? "%s%s[%s]" : "%s%s(%s)", found,
                               password.suspicion != 0 ? "?" : "", weir_password_decode(password, arena));
    }
    ck_assert_str_eq(found, cases[_i].found);
    ck_assert_str_eq(weir_password_blank(cases[_i].key, cases[_i].value, arena), cases[_i].blank);
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(a_suspected_password_is_compared_until_it_is_stored)
{
    ck_assert(weir_password_rest_equal("url", "http://me:a@h/?key=a", "http://me:b@h/?key=a"));
    ck_assert(!weir_password_rest_equal("url", "http://h/?key=a", "http://h/?key=b"));
    ck_assert(!weir_password_rest_equal("url", "http://me:" STORED "@h/?key=a", "http://me:" STORED "@h/?key=b"));
    ck_assert(weir_password_rest_equal("url", "http://h/?key=a", "http://h/?key=" STORED));
    ck_assert(!weir_password_rest_equal("url", "http://h/?key=a", "http://other/?key=" STORED));
}
END_TEST

Suite *password_suite(void);
Suite *password_suite(void)
{
    Suite *suite = suite_create("password");
    TCase *tcase = tcase_create("all");
    tcase_add_loop_test(tcase, passwords_are_found_decoded_and_left_out, 0, sizeof(cases) / sizeof(cases[0]));
    tcase_add_test(tcase, a_suspected_password_is_compared_until_it_is_stored);
    suite_add_tcase(suite, tcase);
    return suite;
}
