package weir.host;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.reflect.Field;
import java.security.SecureRandom;
import java.security.SecureRandomSpi;
import java.util.UUID;
import java.util.concurrent.Callable;
import weir.plan.Fields;

/**
 * Makes UUID.randomUUID() repeatable while a thread builds a table's operators. Flink builds them once for a job, so a
 * connector may draw an id that all of them share, as Paimon does for its commits. Weir builds them in each host.
 * Other threads, and other uses of SecureRandom, are not affected.
 */
@SuppressWarnings("serial")
final class SeededUuids extends SecureRandomSpi {
    private static final ThreadLocal<SecureRandom> SEEDED = new ThreadLocal<>();
    private static boolean isInstalled;

    private final SecureRandom random = new SecureRandom();

    /** A null seed changes nothing. */
    static <T> T during(String seed, Callable<T> work) throws Exception {
        if (seed == null) {
            return work.call();
        }
        install();
        SecureRandom seeded = SecureRandom.getInstance("SHA1PRNG"); // which uses only this seed if it gets one before its first use
        seeded.setSeed(seed.getBytes(UTF_8));
        SEEDED.set(seeded);
        try {
            return work.call();
        } finally {
            SEEDED.remove();
        }
    }

    private static synchronized void install() throws ReflectiveOperationException {
        if (!isInstalled) {
            Field generator = Class.forName(UUID.class.getName() + "$Holder").getDeclaredField("numberGenerator");
            generator.setAccessible(true);
            Fields.set(generator.get(null), "secureRandomSpi", new SeededUuids());
            isInstalled = true;
        }
    }

    @Override
    protected void engineNextBytes(byte[] bytes) {
        (SEEDED.get() != null ? SEEDED.get() : random).nextBytes(bytes);
    }

    @Override
    protected void engineSetSeed(byte[] seed) {
        random.setSeed(seed);
    }

    @Override
    protected byte[] engineGenerateSeed(int count) {
        return random.generateSeed(count);
    }
}
