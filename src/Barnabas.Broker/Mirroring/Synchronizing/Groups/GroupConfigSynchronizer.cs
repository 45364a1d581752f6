using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Cluster;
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
    /// <param name="done">Runs at the end.</param>
    public void Run(
        SyncContext context,
        HostAndPort address,
        List<ListGroupsResponse.ListedGroup> listed,
        Dictionary<string, bool> isReader,
        Action done
    ) => ListConfigured(context, address, configured =>
        {
            // A classic group has no settings, and a group can have settings before its first member joins.
            // A group that has no offsets yet, or whose offsets are unavailable, may read a mirror topic.
            var names = listed
                .Where(group => group.GroupType is not ("" or "classic" or "Classic"))
                .Select(group => group.GroupId)
                .Where(group => isReader.GetValueOrDefault(group, true))
                .Union(
                    configured.Except(listed.Select(group => group.GroupId)).Where(context.Config.CreateMatcher(MirrorKeys.Groups).Invoke)
                );
            SyncContext.ForEach(names.Chunk(GroupsPerRequest), (chunk, next) => Read(context, address, chunk, isReader, next), done);
        });

    private static void Read(SyncContext context, HostAndPort address, string[] names, Dictionary<string, bool> isReader, Action done)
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
        context.Source.Send<DescribeConfigsResponse>(address, request, context.Local.Loop, (response, error) =>
        {
            context.Result.AddError(error);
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

            SyncContext.ForEach(
                results.Where(result => result.ErrorCode == ErrorCode.None),
                (result, next) => Copy(context, result, isReader.GetValueOrDefault(result.ResourceName), next),
                done
            );
        });
    }

    private static void Copy(SyncContext context, DescribeConfigsResponse.DescribeConfigsResult source, bool isReader, Action done)
    {
        var resource = new ConfigResource(ConfigKind.Group, source.ResourceName);
        var current = context.Local.Image.Configs.GetValues(resource);

        // Unless the group reads a mirror topic, a local configuration may belong to another application.
        var changes = source
            .Configs.DistinctBy(config => config.Name)
            .Select(config => KeyValuePair.Create(config.Name, config.ConfigSource == (sbyte)ConfigSource.Group ? config.Value : null))
            .Where(change => change.Value != current.Find(change.Key) && (isReader || current.Find(change.Key) is null))
            .ToList();
        Set(changes, error =>
        {
            if (error.IsNone)
            {
                done();
                return;
            }

            // A value outside this cluster's bounds must not hold back the others.
            SyncContext.ForEach(changes, (change, next) => Set([change], failure =>
                    {
                        Report(context, source.ResourceName, failure.Error, failure.Message);
                        next();
                    }), done);
        });

        void Set(List<KeyValuePair<string, string?>> values, Action<ApiError> next)
        {
            if (values.Count == 0)
            {
                next(default);
            }
            else
            {
                context.Local.SetConfigs(resource, values, next);
            }
        }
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

    private void ListConfigured(SyncContext context, HostAndPort address, Action<IEnumerable<string>> done)
    {
        var loop = context.Local.Loop;
        if (loop.NowUs < _listAtUs)
        {
            done([]);
            return;
        }

        // Kafka before 4.1 does not have this request.
        var request = new ListConfigResourcesRequest { ResourceTypes = [(sbyte)ConfigKind.Group] };
        context.Source.Send<ListConfigResourcesResponse>(
            address,
            request,
            loop,
            (response, error) =>
            {
                context.Result.AddError(error);
                _listAtUs = response?.ErrorCode == ErrorCode.ClusterAuthorizationFailed ? loop.DueIn(DeniedRetryMs) : _listAtUs;
                done(response?.ConfigResources.Select(resource => resource.ResourceName) ?? []);
            },
            FirstListVersionWithTypes,
            isOptional: true
        );
    }
}
