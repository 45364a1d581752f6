using System.Globalization;

namespace Barnabas.Operations.Text;

/// <summary>A size, which is displayed in binary units.</summary>
internal readonly record struct ByteCount(long Bytes)
{
    private static readonly string[] Units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];

    /// <summary>Returns the size as <c>512 B</c> or <c>1.5 GiB</c>.</summary>
    public override string ToString()
    {
        var unit = Bytes < 1024 ? 0 : (int)long.Log2(Bytes) / 10;
        return string.Create(CultureInfo.InvariantCulture, $"{(double)Bytes / (1L << (10 * unit)):0.#} {Units[unit]}");
    }
}
