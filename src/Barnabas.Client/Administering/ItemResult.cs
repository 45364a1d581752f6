using Barnabas.Base;

namespace Barnabas.Client.Administering;

/// <summary>The result for one item of a request about many. Immutable.</summary>
/// <param name="Value">The value, if there is no failure.</param>
/// <param name="Failure">The failure of the item or of its whole request, or null.</param>
internal readonly record struct ItemResult<T>(T? Value, BarnabasException? Failure = null)
{
    public ErrorCode Error => Failure?.Error ?? ErrorCode.None;

    /// <summary>Returns the value.</summary>
    /// <exception cref="BarnabasException">The item has failed.</exception>
    public T GetValue() => Failure is null ? Value! : throw Failure;
}

/// <summary>Creates and combines <see cref="ItemResult{T}"/> values. Stateless.</summary>
internal static class ItemResult
{
    /// <summary>Returns the result for an item's part of a response.</summary>
    public static (TKey Key, ItemResult<T> Result) Create<TKey, T>(TKey key, ErrorCode error, string? message, T value)
    {
        if (error == ErrorCode.None)
        {
            return (key, new(value));
        }

        var failures = new AdminFailureCollector();
        failures.Check($"{key}", error, message);
        return (key, new(value, failures.ToException()));
    }

    /// <summary>Returns all values.</summary>
    /// <exception cref="AdminException">Some items have failed.</exception>
    public static Dictionary<TKey, T> GetValues<TKey, T>(this Dictionary<TKey, ItemResult<T>> results)
        where TKey : notnull
    {
        var failures = new AdminFailureCollector();
        foreach (var (key, result) in results.Where(each => each.Value.Failure is not null))
        {
            failures.Add($"{key}", result.Failure!);
        }

        failures.ThrowIfAny();
        return results.ToDictionary(each => each.Key, each => each.Value.Value!);
    }
}
