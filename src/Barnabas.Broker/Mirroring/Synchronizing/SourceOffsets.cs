using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Mirroring.Source;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Mirroring.Synchronizing;

/// <summary>Reads the committed offsets of the source's groups. Errors are recorded in the context. Stateless.</summary>
internal static class SourceOffsets
{
    private const int GroupsPerRequest = 500;

    /// <summary>These versions address several groups, and topics by name.</summary>
    private const short FirstBatchedFindVersion = 4, FirstBatchedFetchVersion = 8, LastFetchVersionWithNames = 9;

    /// <summary>Reads the offsets of the groups that match the mirror's patterns.</summary>
    /// <param name="context">The synchronization.</param>
    /// <param name="metadata">The source's brokers.</param>
    /// <param name="address">A broker that responds.</param>
    /// <param name="known">The groups of earlier rounds, because no broker lists a group while its coordinator moves.</param>
    /// <param name="done">Receives the groups that could be read.</param>
    public static void Read(
        SyncContext context, MetadataResponse metadata, HostAndPort address, IEnumerable<string> known,
        Action<List<OffsetFetchResponse.OffsetFetchResponseGroup>> done)
    {
        var (names, request) = (new SortedSet<string>(known, StringComparer.Ordinal), new ListGroupsRequest());
        var groups = new List<OffsetFetchResponse.OffsetFetchResponseGroup>();
        SyncContext.ForEach(
            metadata.Brokers.Select(broker => SourceCluster.ToAddress(broker.Host, broker.Port)).OfType<HostAndPort>(),
            (broker, next) => context.Source.Send<ListGroupsResponse>(broker, request, context.Local.Loop, (response, error) =>
            {
                context.Result.AddError(error ?? Describe(response!.ErrorCode, $"list the groups of {broker}"));
                names.UnionWith(response?.Groups.Where(group => group.ProtocolType != "share").Select(group => group.GroupId) ?? []);
                next();
            }),
            () => SyncContext.ForEach(
                names.Where(context.Config.CreateMatcher(MirrorKeys.Groups).Invoke).Chunk(GroupsPerRequest),
                (chunk, next) => FindCoordinators(context, address, chunk, groups, next),
                () => done(groups)));
    }

    private static void FindCoordinators(
        SyncContext context, HostAndPort address, string[] names, List<OffsetFetchResponse.OffsetFetchResponseGroup> groups, Action done) =>
        context.Source.Send<FindCoordinatorResponse>(
            address, new FindCoordinatorRequest { CoordinatorKeys = [.. names] }, context.Local.Loop, (response, error) =>
            {
                context.Result.AddError(error);
                var byAddress = (response?.Coordinators ?? []).Where(found => IsUsable(context, found.Key, found.ErrorCode))
                    .GroupBy(found => SourceCluster.ToAddress(found.Host, found.Port), found => found.Key);
                SyncContext.ForEach(
                    byAddress.Where(found => found.Key is not null), (found, next) => Fetch(context, found.Key!, found, groups, next),
                    done);
            }, FirstBatchedFindVersion);

    private static void Fetch(
        SyncContext context, HostAndPort coordinator, IEnumerable<string> names, List<OffsetFetchResponse.OffsetFetchResponseGroup> groups,
        Action done)
    {
        var request = new OffsetFetchRequest
        {
            Groups = [.. names.Select(name => new OffsetFetchRequest.OffsetFetchRequestGroup { GroupId = name, Topics = null })],
        };
        context.Source.Send<OffsetFetchResponse>(coordinator, request, context.Local.Loop, (response, error) =>
        {
            context.Result.AddError(error);
            groups.AddRange(response?.Groups.Where(group => IsUsable(context, group.GroupId, group.ErrorCode)) ?? []);
            done();
        }, FirstBatchedFetchVersion, LastFetchVersionWithNames);
    }

    private static bool IsUsable(SyncContext context, string group, ErrorCode error)
    {
        if (error == ErrorCode.GroupAuthorizationFailed)
        {
            context.Result.AddNote("", $"the mirror's principal needs the Describe permission on the source's group '{group}'");
        }
        else if (error != ErrorCode.GroupIdNotFound)
        {
            context.Result.AddError(Describe(error, $"read the offsets of the source's group '{group}'"));
        }

        return error == ErrorCode.None;
    }

    private static string? Describe(ErrorCode error, string action) =>
        error == ErrorCode.None ? null : $"cannot {action}: {error.ProtocolName()}";
}
