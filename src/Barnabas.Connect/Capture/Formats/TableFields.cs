using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Formats;

/// <summary>A column that a record shows.</summary>
/// <param name="Slot">The ordinal of the column.</param>
/// <param name="Column">The column.</param>
/// <param name="Name">The bytes of <c>"name":</c>.</param>
internal readonly record struct Field(int Slot, Column Column, byte[] Name);

/// <summary>The columns that the records of one version of a table show. Immutable.</summary>
internal sealed class TableFields
{
    private readonly Field[] _image;
    private readonly Field[] _keyOnlyImage;

    public TableFields(Table table)
    {
        Field[] all = [.. table.Columns.Select((column, slot) => new Field(slot, column, JsonText.CreatePropertyName(column.Name)))];
        Key = [.. table.Key.Select(slot => all[slot])];
        _image = [.. all.Where(field => !field.Column.IsExcluded)];
        _keyOnlyImage = [.. _image.Where(field => table.Key.Contains(field.Slot))];
    }

    /// <summary>The columns of the primary key, in key order.</summary>
    public Field[] Key { get; }

    /// <summary>Returns the columns of a row image, in table order.</summary>
    public Field[] GetImage(bool keyOnly) => keyOnly ? _keyOnlyImage : _image;
}
