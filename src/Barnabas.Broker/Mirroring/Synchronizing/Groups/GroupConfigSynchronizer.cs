using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Mirroring.Synchronizing.Groups;

/// <summary>
/// Copies the configuration of groups, which decides where a share group starts and how its records are delivered. Owned by the mirrors'
/// loop.
/// </summary>
internal sealed class GroupConfigSynchronizer
{
    private const int GroupsPerRequest = 500;

    /// <summary>This version lists groups.</summary>
    private const short FirstListVersionWithTypes = 1;

    /// <summary>Limits the denials in the source's audit log, because the permission to list configurations is optional.</summary>
    private const long DeniedRetryMs = 600_000;

    private long _listAtUs = long.MinValue;

    /// <summary>Runs one round. Errors are recorded in the context.</summary>
    /// <param name="context">The synchronization.</param>
    /// <param name="address">A source broker that responds.</param>
    /// <param name="listed">The source's groups that match the mirror's patterns.</param>
    /// <param name="isReader">For each group that is known to have offsets, whether it reads a mirror topic in the source.</param>
    public async Procedure RunAsync(
        SyncContext context,
        HostAndPort address,
        List<ListGroupsResponse.ListedGroup> listed,
        Dictionary<string, bool> isReader
    )
    {
        var configured = await ListConfiguredAsync(context, address);

        // A classic group has no settings, and a group can have settings before its first member joins.
        // A group that has no offsets yet, or whose offsets are unavailable, may read a mirror topic.
        var names = listed
            .Where(group => group.GroupType is not ("" or "classic" or "Classic"))
            .Select(group => group.GroupId)
            .Where(group => isReader.GetValueOrDefault(group, true))
            .Union(configured.Except(listed.Select(group => group.GroupId)).Where(context.Config.CreateMatcher(MirrorKeys.Groups).Invoke));
        await Procedure.ForEach(names.Chunk(GroupsPerRequest), chunk => ReadAsync(context, address, chunk, isReader));
    }

    private static async Procedure ReadAsync(SyncContext context, HostAndPort address, string[] names, Dictionary<string, bool> isReader)
    {
        var request = new DescribeConfigsRequest
        {
            Resources =
            [
                .. names.Select(name => new DescribeConfigsRequest.DescribeConfigsResource
                {
                    ResourceType = (sbyte)ConfigKind.Group,
                    ResourceName = name,
                    ConfigurationKeys = null,
                }),
            ],
        };
        var response = await context.SendAsync<DescribeConfigsResponse>(address, request);
        var results = context.IsActive() ? response?.Results ?? [] : [];
        foreach (var failed in results.Where(result => result.ErrorCode != ErrorCode.None))
        {
            Report(
                context,
                failed.ResourceName,
                failed.ErrorCode,
                failed.ErrorCode == ErrorCode.GroupAuthorizationFailed
                    ? "the mirror's principal needs the DescribeConfigs permission on the source's group"
                    : failed.ErrorMessage
            );
        }

        await Procedure.ForEach(results.Where(result => result.ErrorCode == ErrorCode.None), result =>
            CopyAsync(context, result, isReader.GetValueOrDefault(result.ResourceName))
        );
    }

    private static async Procedure CopyAsync(SyncContext context, DescribeConfigsResponse.DescribeConfigsResult source, bool isReader)
    {
        var resource = new ConfigResource(ConfigKind.Group, source.ResourceName);
        var current = context.Local.Image.Configs.GetValues(resource);

        // Unless the group reads a mirror topic, a local configuration may belong to another application.
        var changes = source
            .Configs.DistinctBy(config => config.Name)
            .Select(config => KeyValuePair.Create(config.Name, config.ConfigSource == (sbyte)ConfigSource.Group ? config.Value : null))
            .Where(change => change.Value != current.Find(change.Key) && (isReader || current.Find(change.Key) is null))
            .ToList();
        if (changes.Count == 0 || (await context.Local.SetConfigsAsync(resource, changes)).IsNone)
        {
            return;
        }

        // A value outside this cluster's bounds must not hold back the others.
        await Procedure.ForEach(changes, async change =>
        {
            var error = await context.Local.SetConfigsAsync(resource, [change]);
            Report(context, source.ResourceName, error.Error, error.Message);
        });
    }

    private static void Report(SyncContext context, string group, ErrorCode error, string? reason)
    {
        var text = $"the configuration of the group '{group}' is not synchronized: {reason ?? error.ProtocolName()}";
        if (error.IsRetriable())
        {
            context.Result.AddError(text);
        }
        else if (error != ErrorCode.None)
        {
            context.Result.AddNote("", text);
        }
    }

    private async Procedure<IEnumerable<string>> ListConfiguredAsync(SyncContext context, HostAndPort address)
    {
        var loop = context.Local.Loop;
        if (loop.NowUs < _listAtUs)
        {
            return [];
        }

        // Kafka before 4.1 does not have this request.
        var request = new ListConfigResourcesRequest { ResourceTypes = [(sbyte)ConfigKind.Group] };
        var response = await context.SendAsync<ListConfigResourcesResponse>(address, request, FirstListVersionWithTypes, isOptional: true);
        _listAtUs = response?.ErrorCode == ErrorCode.ClusterAuthorizationFailed ? loop.DueIn(DeniedRetryMs) : _listAtUs;
        return response?.ConfigResources.Select(resource => resource.ResourceName) ?? [];
    }
}
