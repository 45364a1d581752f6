namespace Barnabas.Connect.Capture.Rows;

/// <summary>PostgreSQL's interval. Each part has a separate sign.</summary>
internal readonly record struct Interval(int Months, int Days, long Microseconds);
