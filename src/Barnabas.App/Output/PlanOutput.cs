using System.CommandLine;
using Barnabas.App.ClientConfig;
using Barnabas.Client;

namespace Barnabas.App.Output;

/// <summary>The messages around the plan of a command that changes nothing without <c>--execute</c>. Stateless.</summary>
internal static class PlanOutput
{
    /// <summary>Prints the cluster that a plan applies to, and returns its ID.</summary>
    public static async Task<string?> PrintClusterAsync(Admin admin, ParseResult parsed, CancellationToken cancellationToken)
    {
        var settings = ConnectionOptions.Shared.GetSettings(parsed);

        // Metadata has the cluster ID too, and needs no permission on the cluster.
        var cluster = await admin.Calls.GetMetadataAsync([], admin.Calls.Begin(cancellationToken)).ConfigureAwait(false);
        Console.Error.WriteLine($"Cluster {cluster.ClusterId} at {settings.Brokers} (from {settings.Origin})");
        return cluster.ClusterId;
    }

    /// <summary>Returns true if the user asked to execute the plan, and otherwise says how to.</summary>
    public static bool Confirm(ParseResult parsed, Option<bool> execute)
    {
        if (!parsed.GetValue(execute))
        {
            Console.Error.WriteLine("Nothing was changed. Add --execute to apply this plan.");
        }

        return parsed.GetValue(execute);
    }

    /// <summary>Prints the warnings of a plan to standard error.</summary>
    public static void Warn(IEnumerable<string> warnings)
    {
        foreach (var warning in warnings)
        {
            ErrorOutput.Report($"warning: {warning}");
        }
    }

    /// <summary>Says why there is nothing to do. JSON output stays valid: it has no rows.</summary>
    public static void PrintEmpty(ParseResult parsed, Table empty, Option<string?> format, string reason)
    {
        if (parsed.GetValue(format) is not (null or "table"))
        {
            empty.Print(parsed.GetValue(format), parsed.InvocationConfiguration.Output);
        }

        Console.Error.WriteLine(reason);
    }

    /// <summary>Ends the command if a plan has problems. A null entry is no problem.</summary>
    /// <exception cref="ArgumentException">There is a problem.</exception>
    public static void Reject(params IEnumerable<string?> problems)
    {
        if (problems.OfType<string>().ToList() is [var first, .. var others] all)
        {
            throw new ArgumentException(
                others.Count == 0 ? $"nothing was changed, because {first}" : $"nothing was changed, because:\n  {string.Join("\n  ", all)}"
            );
        }
    }
}
