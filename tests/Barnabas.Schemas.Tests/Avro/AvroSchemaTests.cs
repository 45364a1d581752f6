using static Barnabas.Schemas.Tests.Avro.AvroText;

namespace Barnabas.Schemas.Tests.Avro;

public sealed class AvroSchemaTests
{
    [Theory]
    [InlineData("{'type':'string','doc':'d'}", "'string'")]
    [InlineData(
        "{'fields':[],'doc':'d','name':'a.R','namespace':'x','type':'error'}",
        "{'type':'error','name':'R','namespace':'a','doc':'d','fields':[]}"
    )]
    [InlineData("{'z':1,'type':'int','a':{'y':1,'x':2}}", "{'type':'int','a':{'y':1,'x':2},'z':1}")]
    [InlineData(
        "{'type':'fixed','size':1,'name':'a.F','aliases':['a.Z','b.Y','.X','Z']}",
        "{'type':'fixed','name':'F','namespace':'a','size':1,'aliases':['.X','Z','b.Y']}"
    )]
    [InlineData(
        "{'type':'record','name':'R','fields':[{'default':1,'order':'ascending','type':'double','name':'é'}]}",
        "{'type':'record','name':'R','fields':[{'name':'é','type':'double','default':1.0}]}"
    )]
    [InlineData(
        "{'type':'record','name':'R','fields':[{'x':1,'order':'IGNORE','type':{'type':'R'},'name':'f'}]}",
        "{'type':'record','name':'R','fields':[{'name':'f','type':'R','order':'ignore','x':1}]}"
    )]
    public void Spellings_have_one_text(string input, string expected)
    {
        Assert.Equal(Quote(expected), Parse(input).Text);
        Assert.Equal(Quote(expected), Parse(expected).Text);
    }

    [Theory]
    [InlineData("{'type':'fixed','size':1,'name':'F','logicalType':'decimal','precision':2,'scale':1}")]
    [InlineData("{'type':'bytes','logicalType':'decimal','precision':4,'scale':2,'connect.version':1}")]
    [InlineData("{'type':'enum','name':'E','symbols':['A'],'default':'A','aliases':['Old'],'doc':'d'}")]
    [InlineData("{'type':'string','avro.java.string':'String'}")]
    [InlineData("['null','R',{'type':'long','logicalType':'timestamp-millis'}]")]
    public void Text_printed_by_Apache_Avro_is_the_same_schema(string type)
    {
        var text = Quote(Rec("a.R", Field("f", type)));
        Assert.Equal(Parse(text).Text, Parse(global::Avro.Schema.Parse(text).ToString()).Text);
    }

    [Theory]
    [InlineData("[\n null]", "line 2, column 2: a type must be")]
    [InlineData("{", "not valid JSON")]
    [InlineData("{'type':['int']}", "'type' must be a string")]
    [InlineData("{'type':'map'}", "'values' is missing")]
    [InlineData("['F',{'type':'fixed','size':1,'name':'F'}]", "'F' is not defined")]
    [InlineData("[[]]", "directly contain")]
    [InlineData("['int',{'type':'int','logicalType':'date'}]", "int twice")]
    [InlineData("[{'type':'fixed','size':1,'name':'F'},'F']", "'F' twice")]
    [InlineData("[{'type':'fixed','size':1,'name':'F'},{'type':'fixed','size':1,'name':'F'}]", "already defined")]
    [InlineData("{'type':'fixed','size':1,'name':'int'}", "already defined")]
    [InlineData("{'type':'fixed','size':1,'name':'1a'}", "name '1a' must")]
    [InlineData("{'type':'fixed','size':1,'name':'a-b.F'}", "namespace 'a-b'")]
    [InlineData("{'type':'fixed','size':1,'name':'F','aliases':'G'}", "must be an array")]
    [InlineData("{'type':'fixed','name':'F','size':-1}", "size of fixed 'F'")]
    [InlineData("{'type':'enum','name':'E','symbols':['A','A']}", "symbol 'A' twice")]
    [InlineData("{'type':'enum','name':'E','symbols':['A'],'default':'B'}", "one of its symbols")]
    [InlineData("{'type':'record','name':'R','fields':[1]}", "must be an object")]
    [InlineData("{'type':'record','name':'R','fields':[{'name':'f','type':'R'},{'name':'f','type':'R'}]}", "field 'f' twice")]
    [InlineData("{'type':'record','name':'R','fields':[{'name':'f','type':'R','order':'up'}]}", "'order' must be")]
    public void Invalid_schema_is_rejected(string text, string expected) => Assert.Contains(expected, Reject(text));

    [Theory]
    [InlineData("'null'", "null", "'null'")]
    [InlineData("'boolean'", "true", "1")]
    [InlineData("'int'", "-2147483648", "2147483648")]
    [InlineData("'long'", "2147483648", "1.5")]
    [InlineData("'float'", "'NaN'", "'x'")]
    [InlineData("'double'", "1", "1e999")]
    [InlineData("'bytes'", "'ÿ'", "'Ā'")]
    [InlineData("['null','string']", "'x'", "1")]
    [InlineData("['null','Outer']", "{'f':null}", "{}")]
    [InlineData("{'type':'fixed','size':1,'name':'F'}", "'a'", "'ab'")]
    [InlineData("{'type':'enum','name':'E','symbols':['A']}", "'A'", "'B'")]
    [InlineData("{'type':'array','items':'int'}", "[1]", "[null]")]
    [InlineData("{'type':'map','values':'int'}", "{'a':1}", "{'a':''}")]
    [InlineData(
        "{'type':'record','name':'R','fields':[{'name':'a','type':'int'},{'name':'b','type':'int','default':1}]}",
        "{'a':1}",
        "{'b':1}"
    )]
    public void Invalid_default_is_rejected_or_counts_as_absent_when_stored(string type, string valid, string invalid)
    {
        var writer = Parse(Rec("Outer"));
        Assert.Empty(Parse(Rec("Outer", Field("f", type, valid))).FindIncompatibilities(writer));
        var text = Rec("Outer", Field("f", type, invalid));
        Assert.Contains("default of 'Outer.f' does not match", Reject(text));
        Assert.Contains(Quote($"'default':{invalid}"), ParseStored(text).Text);
        Assert.Single(ParseStored(text).FindIncompatibilities(writer));
    }

    [Theory]
    [InlineData("'double'", "['int','long','float']", "")]
    [InlineData("'float'", "['int','long']", "")]
    [InlineData("['long','bytes']", "['int','string']", "")]
    [InlineData("'string'", "'bytes'", "")]
    [InlineData("'int'", "'long'", "int TYPE_MISMATCH")]
    [InlineData("'int'", "['null','int']", "int TYPE_MISMATCH")]
    [InlineData("['int']", "['null','int']", "union MISSING_UNION_BRANCH")]
    [InlineData("{'type':'map','values':'float'}", "{'type':'map','values':'double'}", "map TYPE_MISMATCH")]
    [InlineData("[{'type':'fixed','size':1,'name':'a-b.F'}]", "{'type':'fixed','size':1,'name':'c.F'}", "")]
    [InlineData("[{'type':'fixed','size':1,'name':'G','aliases':['a.F']}]", "{'type':'fixed','size':1,'name':'a.F'}", "")]
    [InlineData("{'type':'fixed','size':1,'name':'G'}", "{'type':'fixed','size':1,'name':'F','aliases':['G']}", "G NAME_MISMATCH")]
    [InlineData(
        "[{'type':'fixed','size':1,'name':'a.F'},{'type':'fixed','size':2,'name':'F'}]",
        "{'type':'fixed','size':1,'name':'F'}",
        "F FIXED_SIZE_MISMATCH"
    )]
    [InlineData("{'type':'enum','name':'E','symbols':['A'],'default':'A'}", "{'type':'enum','name':'E','symbols':['B']}", "")]
    [InlineData(
        "{'type':'enum','name':'E','symbols':['A'],'default':'B'}",
        "{'type':'enum','name':'E','symbols':['B']}",
        "E MISSING_ENUM_SYMBOLS"
    )]
    [InlineData(
        "{'type':'record','name':'R','fields':[{'name':'f','type':'R'}]}",
        "{'type':'record','name':'R','fields':[]}",
        "R.f READER_FIELD_MISSING_DEFAULT_VALUE"
    )]
    [InlineData(
        "{'type':'record','name':'R','fields':[{'name':'g','type':'R','aliases':['f']}]}",
        "{'type':'record','name':'R','fields':[{'name':'f','type':'R'}]}",
        ""
    )]
    [InlineData("{'type':'bytes','logicalType':'decimal','precision':5}", "{'type':'bytes','logicalType':'decimal','precision':4}", "")]
    [InlineData(
        "{'type':'bytes','logicalType':'decimal','precision':3}",
        "{'type':'bytes','logicalType':'decimal','precision':4}",
        "bytes DECIMAL_MISMATCH"
    )]
    [InlineData(
        "{'type':'bytes','logicalType':'decimal','precision':4,'scale':1}",
        "{'type':'bytes','logicalType':'decimal','precision':4}",
        "bytes DECIMAL_MISMATCH"
    )]
    public void Resolution_reports_path_and_rule(string reader, string writer, string expected)
    {
        var found = ParseStored(reader).FindIncompatibilities(Parse(writer));
        Assert.Equal(expected, string.Join(',', found.Select(reason => $"{reason.Path} {reason.Rule}")));
    }

    [Theory]
    [InlineData("{'type':'int','logicalType':'date'}", "date")]
    [InlineData("{'type':'long','logicalType':'date'}", "")]
    [InlineData("{'type':'fixed','size':1,'name':'F','logicalType':'uuid'}", "")]
    [InlineData("{'type':'fixed','size':1,'name':'F','logicalType':'decimal','precision':2}", "decimal")]
    [InlineData("{'type':'fixed','size':1,'name':'F','logicalType':'decimal','precision':3}", "")]
    [InlineData("{'type':'bytes','logicalType':'decimal','precision':1,'scale':2}", "")]
    public void Invalid_logical_type_is_ignored(string text, string expected) =>
        Assert.Equal(expected, Parse(text).Root.LogicalType?.Name ?? "");

    [Fact]
    public void Normalization_sorts_inside_properties() =>
        Assert.Equal(Quote("{'type':'int','a':{'x':2,'y':1}}"), Parse("{'type':'int','a':{'y':1,'x':2}}").NormalizedText);

    [Fact]
    public void Resolved_text_defines_each_type_once_or_is_rejected()
    {
        Assert.Equal(Quote($"[{Rec("A", Field("f", Rec("N")))},{Rec("B", Field("f", "'N'"))}]"), Resolve(Rec("N")));
        Assert.Contains("'N' differently", Assert.Throws<InvalidSchemaException>(() => Resolve(Rec("N", Field("x", "'int'")))).Message);
        var chain = Enumerable
            .Range(1, 100)
            .Aggregate(Parse(Rec("R0")), (inner, i) => Parse(Rec($"R{i}", Field("f", $"'R{i - 1}'")), inner));
        Assert.Throws<InvalidSchemaException>(chain.Resolve);

        static string Resolve(string other) =>
            Parse("['A','B']", Parse(Rec("A", Field("f", Rec("N")))), Parse(Rec("B", Field("f", other)))).Resolve();
    }

    [Fact]
    public void Referenced_types_stay_names_and_are_compared()
    {
        var text = Rec("a.R", Field("f", "['b.L','a.R','.R','N']"));
        var shared = Parse($"[{Rec("R")},{Rec("N")}]");
        var reader = Parse(text, Parse(Rec("b.L", Field("price", "'int'")), shared));
        Assert.Contains(Quote("['b.L','R','.R','N']"), reader.Text);
        Assert.Equal("R.f.price", Assert.Single(reader.FindIncompatibilities(Parse(text, Parse(Rec("b.L")), shared))).Path);
    }
}
