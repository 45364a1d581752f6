import java.util.BitSet;

/** A set of numbers. Thread-safe. */
final class Numbers {
    private final BitSet bits = new BitSet();

    /** Returns false if the set already had the number. */
    synchronized boolean add(int number) {
        boolean isNew = !bits.get(number);
        bits.set(number);
        return isNew;
    }

    synchronized boolean has(int number) {
        return bits.get(number);
    }

    synchronized boolean hasAllBelow(int end) {
        return bits.nextClearBit(0) >= end;
    }
}
