using System.Runtime.CompilerServices;

namespace Barnabas.Log;

/// <summary>
/// Passes the latest <see cref="LogView"/> from the log's owner to any thread, without an allocation. A view on the heap would survive
/// each garbage collection, whose pause would then grow with the number of written partitions. The owner fills the slot that readers do
/// not use, so a reader never waits for an owner that is preempted.
/// </summary>
internal struct PublishedView
{
    private int _number;
    private Slots _slots;

    /// <summary>Returns the latest view, or the default value before the first. Thread-safe.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public LogView Read()
    {
        while (true)
        {
            var number = Volatile.Read(ref _number);
            var view = _slots[number & 1];

            // The owner overwrites this slot only after it has published the other one.
            Volatile.ReadBarrier();
            if (Volatile.Read(ref _number) == number)
            {
                return view;
            }
        }
    }

    /// <summary>Publishes a view. Owner only.</summary>
    public void Write(in LogView view)
    {
        var number = _number + 1;

        // Readers must see the previous number before they see any change of its predecessor's slot.
        Volatile.WriteBarrier();
        _slots[number & 1] = view with { Number = number };
        Volatile.Write(ref _number, number);
    }

    [InlineArray(2)]
    private struct Slots
    {
        private LogView _first;
    }
}
