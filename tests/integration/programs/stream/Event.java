package stream;

/** A POJO. */
public class Event {
    public String key;
    public long time;
    public int value;

    public Event() {}

    Event(String key, long time, int value) {
        this.key = key;
        this.time = time;
        this.value = value;
    }

    @Override
    public String toString() {
        return key + "@" + time + "=" + value;
    }
}
