using System.Text.RegularExpressions;
using Barnabas.Connect.Capture.Config.Output;
using Barnabas.Connect.Capture.Formats;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Protocol.Patterns;

namespace Barnabas.Connect.Capture.Takeover;

/// <summary>Describes a field whose type would change, with the setting that restores it. Stateless.</summary>
internal static class ColumnDifference
{
    public static string Describe(string name, Field? field, string existing, string written) =>
        $"{name} is {existing}, but would be {written}"
        + (field is not null && FindRemedy(field, existing) is { } remedy ? $" ({remedy})" : "");

    private static string? FindRemedy(Field field, string existing)
    {
        var name = $"{field.Table}.{field.Column.Name}";
        var entry = NameMatcher.IsExpression(name) ? Regex.Escape(name).Replace(@"\", @"\\", StringComparison.Ordinal) : name;
        return (field.Column.Element ?? field.Column, existing) switch
        {
            ({ Type: ColumnType.Integer, Length: 1 }, "boolean") => $"add {entry} to {TypeAliases.BooleanKey}",
            ({ Type: ColumnType.Float64 or ColumnType.Float32 }, "float") => $"add {entry} to {TypeAliases.FloatKey}",
            ({ Type: ColumnType.Integer, Length: 4, IsUnsigned: true }, "int32") => $"add {entry} to {TypeAliases.Int32Key}",
            ({ Type: ColumnType.Json } or { TypeText: "longtext" }, "string io.debezium.data.Json") =>
                $"add {entry} to {TypeAliases.JsonKey}",
            ({ Type: ColumnType.Decimal }, _) => "check decimal.handling.mode",
            ({ Type: ColumnType.Date or ColumnType.DateTime or ColumnType.Time }, _) => "check time.precision.mode",
            ({ Type: ColumnType.Integer, Length: 8, IsUnsigned: true }, _) => "check bigint.unsigned.handling.mode",
            _ => null,
        };
    }
}
