namespace Barnabas.Broker.Config;

/// <summary>The checks that Kafka applies to every list, regardless of its items. Stateless.</summary>
internal static class ListValues
{
    /// <summary>The lists that must not be set to an empty value.</summary>
    private static readonly string[] NeverEmpty =
    [
        "advertised.listeners",
        "controller.listener.names",
        "group.consumer.assignors",
        "group.coordinator.rebalance.protocols",
        "group.share.assignors",
        "listeners",
        "log.dir",
        "log.dirs",
        "process.roles",
    ];

    /// <summary>Returns whether a list has a leading, trailing or doubled comma.</summary>
    public static bool HasEmptyItem(string value) => Array.IndexOf(ConfigRules.Items(value), "") >= 0;

    /// <summary>Returns the error message for an invalid list, or null.</summary>
    public static string? Validate(ConfigKey key, string[] items)
    {
        if (Array.IndexOf(items, "") >= 0)
        {
            return $"{key.Name} has a blank entry. Remove the extra comma.";
        }

        return items.Length == 0 && Array.IndexOf(NeverEmpty, key.Name) >= 0
            ? $"{key.Name} is an empty list. Add at least one entry" + $"{(key.ValidValues.Length > 0 ? " from " + key.ValidValues : "")}."
            : null;
    }
}
