using Barnabas.Base.Seams;

namespace Barnabas.Conformance.Histories.Mixed.Actions;

/// <summary>Returns all items in a random order, and then again in another order, so that chance omits no item. Not thread-safe.</summary>
internal sealed class ShuffledCycle<T>(Randomness random, params T[] items)
{
    private readonly List<T> _remaining = [];

    public int Count => items.Length;

    public T Next()
    {
        if (_remaining.Count == 0)
        {
            _remaining.AddRange(items);
        }

        var index = random.Next(_remaining.Count);
        var item = _remaining[index];
        _remaining.RemoveAt(index);
        return item;
    }
}
