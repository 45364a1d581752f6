namespace Barnabas.Cluster.Security.Authorization;

/// <summary>What rules say together about one thing: operations that are allowed and denied, a bit for each number. A denial goes first.</summary>
public struct Verdict
{
    /// <summary>What some rule allows.</summary>
    public int Allowed { get; set; }

    /// <summary>What some rule denies.</summary>
    public int Denied { get; set; }

    /// <summary>How many names and hosts of rules were looked at: what the answer has cost, which may not grow with the rules.</summary>
    internal int Looks { get; set; }

    /// <summary>What may be done.</summary>
    public readonly int Operations => Allowed & ~Denied;

    /// <summary>True when the operation may be done.</summary>
    public readonly bool Allows(AccessOperation operation) => (Operations & ResourceKinds.Bit(operation)) != 0;
}
