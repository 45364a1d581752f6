using System.Text.Json;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Takeover;

/// <summary>A sampled record, read as a change in the format that its fields show. Immutable.</summary>
internal sealed class ExistingRecord(SampledRecord sample, RecordPart? key, RecordPart? value)
{
    private readonly JsonElement _payload = value?.Payload ?? default;

    public SampledRecord Sample => sample;

    public RecordPart? Key => key;

    public RecordPart? Value => value;

    public CaptureFormat Format { get; } =
        (value?.FieldNames ?? []) switch
        {
            var names when names.Contains("after") && names.Contains("source") && names.Contains("op") => CaptureFormat.Debezium,
            var names when names.Contains("isDdl") && names.Contains("data") => CaptureFormat.Canal,
            _ => CaptureFormat.Flat,
        };

    /// <summary>True for DDL, a truncation or a logical decoding message.</summary>
    public bool IsStatement =>
        Format == CaptureFormat.Flat ? value?.FieldNames.Contains("tableChanges") == true : _payload.HasValue() && !Row.HasValue();

    /// <summary>The row in JSON.</summary>
    public JsonElement Row =>
        Format switch
        {
            CaptureFormat.Debezium => _payload.Find(_payload.Find("after").HasValue() ? "after" : "before"),
            CaptureFormat.Canal => _payload.Find("data").GetItems().FirstOrDefault(),
            _ => _payload,
        };

    public DeclaredType? RowType => Format == CaptureFormat.Debezium ? value!.Type?.Find("after") : value?.Type;

    public string[] Columns => RowType?.FieldNames ?? Row.GetNames();

    /// <summary>The table that the JSON names, or null.</summary>
    public TableName? Table =>
        (Format == CaptureFormat.Canal ? _payload : _payload.Find("source")) is var source && source.FindText("table") is { } name
            ? new TableName(source.FindText("schema") ?? source.FindText("db") ?? source.FindText("database") ?? "", name)
            : null;

    /// <summary>The name of the table's schemas without its last part, or null.</summary>
    public string? Namespace => (key?.Type?.Name ?? RowType?.Name) is { } name ? name[..(name.LastIndexOf('.') + 1)] : null;

    /// <summary>Locates the record for a message, which must not show its data.</summary>
    public override string ToString() => $"the record at offset {sample.Offset} of partition {sample.Partition}";
}
