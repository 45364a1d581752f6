using System.CommandLine;
using Barnabas.App.ClientConfig;
using Barnabas.App.Output;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Connect;
using Barnabas.Connect.Copying;
using Barnabas.Connect.Runtime;

namespace Barnabas.App.Commands.Mirroring.Copying;

/// <summary>Finds the mirrors in copy mode that write to a cluster. Stateless.</summary>
internal static class CopyLookup
{
    /// <summary>Returns the sorted names of the mirrors.</summary>
    public static async Task<IEnumerable<string>> ListAsync(Admin admin, CancellationToken cancellationToken) =>
        StateTopic.GetNames(ConnectorKind.Mirror, await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false));

    /// <summary>Returns the control of a mirror on the cluster that the command line selects.</summary>
    public static MirrorControl CreateControl(Admin admin, ParseResult parsed, string name) =>
        new(
            admin,
            new KafkaClients(ConnectorKind.Mirror, name, options => ConnectionOptions.Shared.GetSettings(parsed).Configure(options))
        );

    /// <summary>Returns the mirror with a name if it exists, or all mirrors if the name is null.</summary>
    public static async Task<List<MirrorReport>> DescribeAsync(
        Admin admin,
        ParseResult parsed,
        string? name,
        CancellationToken cancellationToken
    )
    {
        List<MirrorReport> reports = [];
        foreach (var found in (await ListAsync(admin, cancellationToken).ConfigureAwait(false)).Where(each => name is null || each == name))
        {
            try
            {
                if (await CreateControl(admin, parsed, found).DescribeAsync(cancellationToken).ConfigureAwait(false) is { } report)
                {
                    reports.Add(report);
                }
            }
            catch (Exception failure)
                when (name is null
                    && failure
                        is ConnectException
                            or BarnabasException { Error: ErrorCode.TopicAuthorizationFailed or ErrorCode.GroupAuthorizationFailed }
                )
            {
                await parsed
                    .InvocationConfiguration.Error.WriteLineAsync(Terminal.Escape($"mirror {found} is omitted: {failure.Message}"))
                    .ConfigureAwait(false);
            }
        }

        return reports;
    }
}
