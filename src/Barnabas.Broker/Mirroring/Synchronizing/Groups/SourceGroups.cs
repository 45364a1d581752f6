using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Mirroring.Source;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Mirroring.Synchronizing.Groups;

/// <summary>Lists and reads the source's groups. Errors are recorded in the context. Stateless.</summary>
internal static class SourceGroups
{
    private const int GroupsPerRequest = 500;

    /// <summary>This version addresses several groups.</summary>
    private const short FirstBatchedFindVersion = 4;

    /// <summary>Lists the groups that match the mirror's patterns. No broker lists a group while its coordinator moves.</summary>
    public static async Procedure<List<ListGroupsResponse.ListedGroup>> ListAsync(SyncContext context, MetadataResponse metadata)
    {
        var groups = new List<ListGroupsResponse.ListedGroup>();
        var request = new ListGroupsRequest();
        var isSelected = context.Config.CreateMatcher(MirrorKeys.Groups);
        var brokers = metadata.Brokers.Select(broker => SourceCluster.ToAddress(broker.Host, broker.Port)).OfType<HostAndPort>();
        await Procedure.ForEach(brokers, async broker =>
        {
            if (await context.SendAsync<ListGroupsResponse>(broker, request) is { } response)
            {
                context.Result.AddError(Describe(response.ErrorCode, $"list the groups of {broker}"));
                groups.AddRange(response.Groups.Where(group => isSelected(group.GroupId)));
            }
        });
        return groups;
    }

    /// <summary>Reads the positions of groups. A group that does not exist has none.</summary>
    /// <param name="context">The synchronization.</param>
    /// <param name="store">The kind of the groups.</param>
    /// <param name="address">A broker that responds.</param>
    /// <param name="names">The groups.</param>
    /// <returns>The groups that could be read, and those that the principal may not describe.</returns>
    public static async Procedure<List<GroupPositions>> ReadAsync(
        SyncContext context,
        IOffsetStore store,
        HostAndPort address,
        IEnumerable<string> names
    )
    {
        var groups = new List<GroupPositions>();
        await Procedure.ForEach(names.Chunk(GroupsPerRequest), async chunk =>
        {
            var request = new FindCoordinatorRequest { CoordinatorKeys = [.. chunk] };
            var response = await context.SendAsync<FindCoordinatorResponse>(address, request, FirstBatchedFindVersion);
            var isFound = (response?.Coordinators ?? []).ToLookup(each => each.ErrorCode == ErrorCode.None);
            Add(isFound[false].Select(each => new GroupPositions(each.Key, each.ErrorCode)));
            var coordinators = isFound[true]
                .GroupBy(each => SourceCluster.ToAddress(each.Host, each.Port), each => each.Key)
                .Where(coordinator => coordinator.Key is not null);
            await Procedure.ForEach(coordinators, async coordinator =>
                Add(await store.ReadSourceAsync(context, coordinator.Key!, coordinator))
            );
        });
        return groups;

        void Add(IEnumerable<GroupPositions> found)
        {
            foreach (var group in found)
            {
                if (group.Error is ErrorCode.None or ErrorCode.GroupIdNotFound or ErrorCode.GroupAuthorizationFailed)
                {
                    groups.Add(group);
                }
                else
                {
                    context.Result.AddError(Describe(group.Error, $"read the offsets of the source's group '{group.Group}'"));
                }
            }
        }
    }

    private static string? Describe(ErrorCode error, string action) =>
        error == ErrorCode.None ? null : $"cannot {action}: {error.ProtocolName()}";
}
