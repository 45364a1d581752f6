using System.Globalization;
using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>
/// Writes the Prometheus text exposition format, version 0.0.4. Owned by the scrape that created it, which may flush the text between
/// families.
/// </summary>
internal sealed class PrometheusText : IDisposable
{
    /// <summary>The HTTP content type of the format.</summary>
    public const string ContentType = "text/plain; version=0.0.4; charset=utf-8";

    private const int MaxNumberBytes = 32;
    private const double MaxExactInteger = 1L << 53;
    private readonly HashSet<string> _families = new(StringComparer.Ordinal);
    private readonly ByteWriter _text = new(64 * 1024);
    private byte[] _name = [];

    /// <summary>The text written since the last <see cref="Clear"/>; valid until the next write.</summary>
    public ReadOnlyMemory<byte> Written => _text.WrittenMemory;

    /// <summary>Discards the text that has been sent.</summary>
    public void Clear() => _text.Reset();

    /// <summary>Begins a metric family, to which subsequent samples belong. Each name may be used only once.</summary>
    public void Begin(string name, MetricKind kind, string help)
    {
        Check.That(_families.Add(name));
        _name = Encoding.UTF8.GetBytes(name);
        _text.WriteUtf8($"# HELP {name} ");
        _text.WriteUtf8(help.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\n", "\\n", StringComparison.Ordinal));
        _text.WriteUtf8($"\n# TYPE {name} ");
        _text.WriteSpan(
            kind switch
            {
                MetricKind.Counter => "counter\n"u8,
                MetricKind.Gauge => "gauge\n"u8,
                _ => "summary\n"u8,
            }
        );
    }

    /// <summary>Adds a sample to the current family.</summary>
    public void Add(in MetricLabels labels, double value) => Add(""u8, labels, value);

    /// <summary>Adds the sum and count of a summary.</summary>
    public void AddTotals(in MetricLabels labels, double sum, long count)
    {
        Add("_sum"u8, labels, sum);
        Add("_count"u8, labels, count);
    }

    /// <inheritdoc/>
    public void Dispose() => _text.Dispose();

    private void Add(ReadOnlySpan<byte> suffix, in MetricLabels labels, double value)
    {
        _text.WriteSpan(_name);
        _text.WriteSpan(suffix);
        _text.WriteSpan(labels.Text);
        _text.WriteUInt8((byte)' ');
        if (double.IsInfinity(value))
        {
            // Prometheus spells infinity differently from .NET.
            _text.WriteSpan(value > 0 ? "+Inf"u8 : "-Inf"u8);
        }
        else
        {
            // Nearly all values are integers, which are much faster to format.
            var number = _text.Take(MaxNumberBytes);
            int bytes;
            if ((long)value == value && Math.Abs(value) < MaxExactInteger)
            {
                ((long)value).TryFormat(number, out bytes, provider: CultureInfo.InvariantCulture);
            }
            else
            {
                value.TryFormat(number, out bytes, provider: CultureInfo.InvariantCulture);
            }

            _text.Truncate(_text.Length - MaxNumberBytes + bytes);
        }

        _text.WriteUInt8((byte)'\n');
    }
}
