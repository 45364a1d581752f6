using System.Text;
using Barnabas.Broker.Metrics.Prometheus;

namespace Barnabas.Tests.Broker.Metrics.Prometheus;

public sealed class PrometheusTextTests
{
    [Fact]
    public void Family_has_one_help_and_type_line_and_one_line_per_sample()
    {
        using var text = new PrometheusText();
        text.Begin("a_total", MetricKind.Counter, "With a \\ and\na second line");
        text.Add(MetricLabels.None, 12345678901);
        text.Add(MetricLabels.Create(("x", "1"), ("y", "\\ \" \n é")), 0.25);
        text.Begin("b", MetricKind.Gauge, "Help");
        text.Add(MetricLabels.None, double.PositiveInfinity);
        text.Add(MetricLabels.None, double.NegativeInfinity);
        text.Add(MetricLabels.None, double.NaN);
        text.Begin("c", MetricKind.Summary, "Help");
        text.Add(MetricLabels.Create(("quantile", "0.5")), -1);
        text.AddTotals(MetricLabels.None, 1.5, 2);
        Assert.Equal(
            """
            # HELP a_total With a \\ and\na second line
            # TYPE a_total counter
            a_total 12345678901
            a_total{x="1",y="\\ \" \n é"} 0.25
            # HELP b Help
            # TYPE b gauge
            b +Inf
            b -Inf
            b NaN
            # HELP c Help
            # TYPE c summary
            c{quantile="0.5"} -1
            c_sum 1.5
            c_count 2

            """,
            Encoding.UTF8.GetString(text.Written.Span)
        );
        text.Clear();
        Assert.Equal(0, text.Written.Length);
    }

    [Fact]
    public void Unknown_values_are_omitted()
    {
        using var text = new PrometheusText();
        var family = new MetricFamily<double>("a", MetricKind.Gauge, value => value, "Help");
        family.Write(text, [1, double.NaN, 3], value => MetricLabels.Create(("of", value.ToString())));
        Assert.Equal("# HELP a Help\n# TYPE a gauge\na{of=\"1\"} 1\na{of=\"3\"} 3\n", Encoding.UTF8.GetString(text.Written.Span));
    }
}
