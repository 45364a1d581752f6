using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Tests.Rows;

public sealed class RowTests
{
    [Fact]
    public void Civil_time_agrees_with_the_calendar_of_the_runtime()
    {
        for (var date = DateTime.MinValue.AddHours(5); date.Year < 9999; date = date.AddDays(97))
        {
            var microseconds = (date - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
            var time = new CivilTime(date.Year, date.Month, date.Day, 5 * 3_600_000_000L);
            Assert.Equal((time, microseconds), (CivilTime.FromUnixMicroseconds(microseconds), (long)time.UnixMicroseconds));
        }
    }

    [Fact]
    public void Civil_time_covers_the_range_of_PostgreSQL()
    {
        var ides = new CivilTime(-43, 3, 15, 0);
        Assert.Equal(-735160, ides.UnixDays);
        Assert.Equal(ides, CivilTime.FromUnixMicroseconds((long)ides.UnixMicroseconds));
        Assert.True(new CivilTime(294276, 12, 31, 0).UnixMicroseconds > long.MaxValue);
    }

    [Fact]
    public void Copied_nested_array_is_equal_until_an_element_differs()
    {
        Row row = new(),
            copy = new();
        row.Reset(1);
        var inner = row.SetArray(row.SetArray(0, 1), 40);
        row.SetBytes(inner, new byte[5000]);
        row.SetCivilTime(inner + 1, new CivilTime(-43, 3, 15, 7));
        copy.Reset(2);
        copy.CopyFrom(1, row, 0);
        Assert.True(copy.ValueEquals(1, row, 0));
        Assert.Equal(new CivilTime(-43, 3, 15, 7), copy.GetCivilTime(copy.GetArray(copy.GetArray(1).First).First + 1));

        row.SetNull(inner + 39);
        Assert.False(copy.ValueEquals(1, row, 0));
        copy.Reset(2);
        Assert.Equal(ValueKind.Absent, copy.GetKind(1));
    }
}
