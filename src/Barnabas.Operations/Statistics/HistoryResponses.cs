using Barnabas.Messages;

namespace Barnabas.Operations.Statistics;

/// <summary>Combines the series that the brokers returned for one history. Immutable.</summary>
internal sealed record HistoryResponses(TimeGrid Grid, IReadOnlyDictionary<int, DescribeStatisticsResponse> Responses, Coverage Coverage)
{
    public bool IsLimited => Responses.Values.Any(response => response.IsLimited);

    /// <summary>Returns a series of one broker, or only gaps if the broker did not return it.</summary>
    public double[] Get(int nodeId, int series) =>
        Responses.GetValueOrDefault(nodeId)?.Series.ElementAtOrDefault(series)?.Values is { } values && values.Count == Grid.Count
            ? [.. values]
            : CreateGaps();

    /// <summary>Returns the sum of each point, or a gap where a broker that responded has no value, as before its last start.</summary>
    public double[] Sum(int series) => OmitIncomplete(Combine(series, (a, b) => a + b), series);

    /// <summary>Replaces the points at which a broker that responded has no value in a series with gaps.</summary>
    public double[] OmitIncomplete(double[] points, int series)
    {
        var nodes = Responses.Keys.Select(id => Get(id, series)).ToArray();
        return [.. points.Select((value, i) => nodes.Any(values => double.IsNaN(values[i])) ? double.NaN : value)];
    }

    /// <summary>Returns the maximum of the known values of each point.</summary>
    public double[] Max(int series) => Combine(series, Math.Max);

    /// <summary>Returns for each point whether a broker has no value in the first series.</summary>
    public bool[] FindPartialPoints()
    {
        var nodes = Responses.Keys.Select(id => Get(id, 0)).ToArray();
        return [.. Enumerable.Range(0, Grid.Count).Select(i => !Coverage.IsComplete || nodes.Any(values => double.IsNaN(values[i])))];
    }

    private double[] CreateGaps() => [.. Enumerable.Repeat(double.NaN, Grid.Count)];

    private double[] Combine(int series, Func<double, double, double> combine)
    {
        var total = CreateGaps();
        foreach (var values in Responses.Keys.Select(id => Get(id, series)))
        {
            for (var i = 0; i < total.Length; i++)
            {
                total[i] =
                    double.IsNaN(total[i]) ? values[i]
                    : double.IsNaN(values[i]) ? total[i]
                    : combine(total[i], values[i]);
            }
        }

        return total;
    }
}
