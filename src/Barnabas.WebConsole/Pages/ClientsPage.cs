using Barnabas.Operations.Statistics;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Pages;

/// <summary>The connections to all brokers. Stateless.</summary>
internal static class ClientsPage
{
    public static async Task<Page> CreateAsync(Visit visit)
    {
        var clients = await visit.ReadStatisticsAsync("the connections", visit.Admin.Statistics.GetClientsAsync, each => each.Coverage);
        if (clients is null || clients.Coverage.IsUnsupported)
        {
            return new Page(
                "Clients",
                [clients is null ? null : new EmptyState("clients", "Only Barnabas brokers list their connections.")]
            );
        }

        var listing = new Listing<ClientConnection>(
            visit,
            "connections",
            clients.Connections.OrderBy(each => each.ClientId, StringComparer.Ordinal).ThenBy(each => each.NodeId),
            each => $"{each.ClientId} {each.Principal} {each.Address} {each.SoftwareName}",
            new(
                "Client ID",
                each =>
                    (each.ClientId.Length > 0 ? each.ClientId : Cell.None) with
                    {
                        Detail = each.SoftwareName.Length > 0 ? $"{each.SoftwareName} {each.SoftwareVersion}" : null,
                    },
                each => each.ClientId
            ),
            new("Principal", each => new Cell(each.Principal) { Detail = each.Address }, each => each.Principal),
            new("Broker", each => Links.Broker(each.NodeId) with { Detail = each.SecurityProtocol }, each => each.NodeId),
            new(Column.Number("Connected"), each => Figures.Age(each.ConnectedAt), each => each.ConnectedAt),
            new(Column.Number("Requests"), each => Figures.Rate(each.RequestRate), each => each.RequestRate),
            new(Column.Number("In"), each => Figures.ByteRate(each.BytesInRate), each => each.BytesInRate),
            new(Column.Number("Out"), each => Figures.ByteRate(each.BytesOutRate), each => each.BytesOutRate),
            new(
                Column.Number("Throttled"),
                each =>
                    each.ThrottleTime == TimeSpan.Zero
                        ? Cell.None
                        : Cell.Badge(Figures.Duration(each.ThrottleTime.TotalSeconds)!, Tone.Warning),
                each => each.ThrottleTime
            )
        );
        var note =
            clients.TotalCount > clients.Connections.Count
                ? "The list has the busiest connections of each broker."
                : $"Without {ClusterReads.DescribeCluster}, the list has only your own connections.";
        return new Page("Clients", [listing.ToGrid(new("clients", "No client is connected.")) with { Note = note }])
        {
            Badges = [Cell.Badge(Figures.Count(clients.TotalCount)!)],
        };
    }
}
