/*
 * The load of both demonstrations. It shares no code with Weir, since it is part of their oracles.
 * Record n depends only on n and the first four arguments, and not on when it is sent. So the truth
 * needs no recording, and a slow generator delays records without making them late.
 *
 *   demo-load logs|engines SEED RATE START_MS, and then one of
 *       kafka          prints each even record when it is due, as kafka-tool reads it, for two partitions
 *       lines          prints each odd record when it is due
 *       truth END_MS   prints the fields of all readable records before that time, as CSV
 *
 * The first two read times from standard input, and print no record that is due after the newest.
 */
#include <inttypes.h>
#include <math.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { TEXT_BYTES = 512, TICK_MS = 5, DISORDER_MS = 150, CLIENTS = 5000 };
enum { FLOODER = CLIENTS + 1, GUESSER };

struct load {
    uint64_t seed;
    int64_t rate, start_ms;
    bool as_truth;
};

struct record {
    int64_t time_ms;
    bool is_broken;
    char text[TEXT_BYTES];
};

typedef void make_record(const struct load *load, int64_t n, struct record *out);

static void die(const char *why)
{
    fprintf(stderr, "demo-load: %s\n", why);
    exit(1);
}

/* --- chance ----------------------------------------------------------------------------------- */

/* SplitMix64. */
static uint64_t draw(uint64_t *dice)
{
    uint64_t bits = *dice += UINT64_C(0x9e3779b97f4a7c15);
    bits = (bits ^ (bits >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    bits = (bits ^ (bits >> 27)) * UINT64_C(0x94d049bb133111eb);
    return bits ^ (bits >> 31);
}

/* Records take the numbers from 0 upwards, and clients or vehicles the negative ones. */
static uint64_t dice_of(const struct load *load, int64_t number)
{
    uint64_t dice = load->seed;
    dice = draw(&dice) + (uint64_t)number;
    return draw(&dice);
}

static double between(uint64_t *dice, double low, double high)
{
    return low + (high - low) * (double)(draw(dice) >> 11) * 0x1p-53;
}

static bool happens(uint64_t *dice, double probability)
{
    return between(dice, 0, 1) < probability;
}

/* --- records ---------------------------------------------------------------------------------- */

static int64_t due_ms(const struct load *load, int64_t n)
{
    return load->start_ms + n * 1000 / load->rate;
}

static struct tm calendar_of(int64_t time_ms)
{
    struct tm calendar;
    gmtime_r(&(time_t){time_ms / 1000}, &calendar);
    return calendar;
}

/* In each minute, one client guesses passwords from 10 to 50 s, and one floods from 40 to 60 s. */
static int choose_client(const struct load *load, int64_t second, uint64_t *dice)
{
    if (second >= 10 && second < 50 && happens(dice, 80.0 / (double)load->rate)) {
        return GUESSER;
    }
    if (second >= 40 && happens(dice, fmax(0.1, 300.0 / (double)load->rate))) {
        return FLOODER;
    }
    return (int)(CLIENTS * pow(between(dice, 0, 1), 1.5));
}

static void make_request(const struct load *load, int64_t n, struct record *out)
{
    static const char *const calls[] = {"GET /v1/products", "GET /v1/prices", "PUT /v1/carts", "POST /v1/orders"};
    uint64_t dice = dice_of(load, n);
    int64_t second = n / load->rate % 60;
    int client = choose_client(load, second, &dice);
    uint64_t home = dice_of(load, -1 - client);
    char ip[40], login[16] = "-", date[32];
    snprintf(ip, sizeof(ip), "10.%d.%d.%d", (int)between(&home, 0, 256), client / 250, 1 + client % 250);
    if (client < CLIENTS && happens(&home, 0.8)) {
        snprintf(login, sizeof(login), "user%d", client);
    }
    double strain = second >= 40 ? 1 + (double)(second - 40) / 10 : 1; /* the flood slows the API down */
    double seconds = 0.004 - 0.03 * strain * log(1 - between(&dice, 0, 1));
    int status = client == GUESSER || happens(&dice, 0.004) ? 401 : happens(&dice, 0.005 * strain * strain) ? 503 : 200;
    int64_t time_ms = due_ms(load, n) - (int64_t)between(&dice, 0, DISORDER_MS);
    out->time_ms = time_ms < load->start_ms ? load->start_ms : time_ms;
    out->is_broken = happens(&dice, 0.0002);
    if (load->as_truth) {
        snprintf(out->text, TEXT_BYTES, "%" PRId64 ",%s,%s,%d,%.3f", out->time_ms, ip, login, status, seconds);
        return;
    }
    struct tm calendar = calendar_of(out->time_ms);
    strftime(date, sizeof(date), "%d/%b/%Y:%T", &calendar);
    int item = (int)between(&dice, 0, 9000);
    snprintf(out->text, TEXT_BYTES, "%s - %s [%s +0000] \"%s/%d HTTP/1.1\" %d %d \"-\" \"shop-app/4.2\" %.3f %" PRId64 ".%03d", ip,
             login, date, calls[item % 4], item, status, 200 + item, seconds, out->time_ms / 1000, (int)(out->time_ms % 1000));
}

/* Each of RATE vehicles reports once a second. A few are faulty for a part of every two minutes. */
static void make_reading(const struct load *load, int64_t n, struct record *out)
{
    int64_t vehicle = n % load->rate, second = n / load->rate;
    uint64_t dice = dice_of(load, n), build = dice_of(load, -1 - vehicle);
    double speed = between(&build, 35, 100) + 20 * sin((double)(second + vehicle) / 15);
    double rpm = 800 + speed * between(&build, 20, 30) + between(&dice, -80, 80);
    double coolant = 84 + rpm / 500 + between(&dice, -2, 2);
    double oil_pressure = 1.2 + rpm / 1200 + between(&dice, -0.15, 0.15);
    double vibration = 0.4 + rpm / 4000 + between(&dice, 0.02, 0.2);
    double faulty_s = fmod((double)second + between(&build, 45, 135), 120);
    if (happens(&build, 0.03) && faulty_s < 60) {
        uint64_t kind = draw(&build) % 3;
        double severity = between(&build, 0.5, 1);
        oil_pressure -= kind == 0 ? 1.5 * severity : 0;
        coolant += kind == 1 ? 25 * severity : 0;
        vibration += kind == 2 ? 1.5 * severity : 0;
    }
    coolant = happens(&dice, 0.001) ? 999 : coolant; /* a loose sensor */
    out->time_ms = due_ms(load, n);
    out->is_broken = happens(&dice, 0.0002);
    if (load->as_truth) {
        snprintf(out->text, TEXT_BYTES, "%s,v%05" PRId64 ",%" PRId64 ",%.1f,%.0f,%.1f,%.2f,%.3f", n % 2 == 0 ? "kafka" : "mqtt",
                 vehicle, out->time_ms, speed, rpm, coolant, oil_pressure, vibration);
        return;
    }
    char date[32];
    struct tm calendar = calendar_of(out->time_ms);
    strftime(date, sizeof(date), "%F %T", &calendar);
    snprintf(out->text, TEXT_BYTES, "{\"vehicle\":\"v%05" PRId64 "\",\"ts\":\"%s.%03dZ\",\"speed\":%.1f,\"rpm\":%.0f,"
             "\"coolant\":%.1f,\"oil_pressure\":%.2f,\"vibration\":%.3f}", vehicle, date, (int)(out->time_ms % 1000), speed, rpm,
             coolant, oil_pressure, vibration);
}

/* --- sending ---------------------------------------------------------------------------------- */

static int64_t now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* A broken record has lost its second half. */
static void print_half(const struct load *load, make_record *make, bool for_kafka)
{
    int64_t horizon_ms = 0;
    for (int64_t n = for_kafka ? 0 : 1; !ferror(stdout); n += 2) {
        struct record record;
        make(load, n, &record);
        if (record.is_broken) {
            record.text[strlen(record.text) / 2] = '\0';
        }
        while (due_ms(load, n) > horizon_ms) {
            if (fflush(stdout) != 0 || scanf("%" SCNd64, &horizon_ms) != 1) {
                return;
            }
        }
        while (now_ms() < due_ms(load, n)) {
            fflush(stdout);
            nanosleep(&(struct timespec){.tv_nsec = TICK_MS * 1000000}, NULL);
        }
        printf("%s%s\n", !for_kafka ? "" : n % 4 == 0 ? "0\t" : "1\t", record.text);
    }
}

static void print_truth(const struct load *load, make_record *make, int64_t end_ms)
{
    for (int64_t n = 0; due_ms(load, n) < end_ms + DISORDER_MS; n++) {
        struct record record;
        make(load, n, &record);
        if (!record.is_broken && record.time_ms < end_ms) {
            puts(record.text);
        }
    }
}

int main(int argc, char **argv)
{
    static const char usage[] = "usage: demo-load logs|engines SEED RATE START_MS kafka | lines | truth END_MS";
    if (argc < 6 || strtoll(argv[3], NULL, 10) < 4) {
        die(usage);
    }
    const char *verb = argv[5];
    const struct load load = {.seed = strtoull(argv[2], NULL, 10), .rate = strtoll(argv[3], NULL, 10),
                              .start_ms = strtoll(argv[4], NULL, 10), .as_truth = strcmp(verb, "truth") == 0};
    make_record *make = strcmp(argv[1], "logs") == 0 ? make_request : make_reading;
    if (argc == 7 && load.as_truth) {
        print_truth(&load, make, strtoll(argv[6], NULL, 10));
    } else if (strcmp(verb, "kafka") == 0 || strcmp(verb, "lines") == 0) {
        print_half(&load, make, strcmp(verb, "kafka") == 0);
    } else {
        die(usage);
    }
    return fflush(stdout) != 0;
}
