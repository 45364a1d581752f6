using Barnabas.Schemas.Protobuf;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Google.Protobuf.WellKnownTypes;
using static Barnabas.Schemas.Tests.Protobuf.ProtoSamples;

namespace Barnabas.Schemas.Tests.Protobuf;

public sealed class ProtobufParsingTests
{
    [Theory]
    [InlineData(0, ".google.protobuf.Timestamp at = 8;")]
    [InlineData(0, """optional string user_id = 1 [json_name = "u", (confluent.field_meta) = { doc: "é", tags: "PII" }];""")]
    [InlineData(0, """{ params: [{ key: "a", value: "b" }, { key: "c", value: "d" }] }""")]
    [InlineData(0, "}\n  map<string, .shop.v1.Order.Line> by_name = 9;")]
    [InlineData(0, "rpc Get(.shop.v1.Order) returns (stream .shop.v1.Order);")]
    [InlineData(0, "reserved 20 to max;\n  reserved 12;\n  reserved \"old\";")]
    [InlineData(1, """option (o) = { o: { s: "é\n" }, n: [-1, 16] };""")]
    [InlineData(1, "extensions 300 to max [(weight) = 0.1];")]
    [InlineData(1, """[default = "\377\000'"]""")]
    [InlineData(1, "repeated group Item = 4 {")]
    [InlineData(2, "map<string, string> raw = 3 [features = { utf8_validation: NONE }];")]
    public void A_declaration_survives_both_forms_and_Google_Protobuf(int sample, string expected)
    {
        var schema = Parse(All[sample]);
        Assert.Contains(expected, schema.Text);
        AssertStable(schema);
        Assert.Equal(schema.Text, Parse(Build(schema).ToProto().ToByteString().ToBase64()).CompactText);
    }

    [Theory]
    [InlineData("message M { optional M weight = 1 [(weight) = 1]; }", "(.weight)")]
    [InlineData("message M { optional M weight = 1 [(.weight) = 1]; }", "(.weight)")]
    [InlineData("message M { optional M a = 1 [(.weight) = 1]; }", "(weight)")]
    [InlineData("package io.confluent; message M { optional M a = 1 [(confluent.field_meta).doc = 'd']; }", "(.confluent.field_meta)")]
    [InlineData("package io.confluent; message M { optional M a = 1 [(.confluent.field_meta).doc = 'd']; }", "(.confluent.field_meta)")]
    public void An_option_whose_name_an_inner_scope_hides_has_one_spelling(string body, string expected)
    {
        const string Weight = "extend google.protobuf.FieldOptions { optional int32 weight = 5000; }";
        var schema = Parse($"import 'google/protobuf/descriptor.proto'; {body} {Weight}");
        Assert.Contains($"[{expected} = ", schema.Text);
        AssertStable(schema);
    }

    [Fact]
    public void A_descriptor_from_protoc_has_the_same_text_as_its_source()
    {
        foreach (var file in new[] { Struct.Descriptor.File, Api.Descriptor.File, Field.Descriptor.File, Int32Value.Descriptor.File })
        {
            Assert.Equal(new ProtoPrinter(BuiltInFiles.Find(file.Name)!, false).Print(), Parse(file.SerializedData.ToBase64()).Text);
        }
    }

    [Fact]
    public void A_reference_replaces_a_built_in_import()
    {
        var file = DescriptorReflection.Descriptor;
        Assert.Equal(Parse(All[1]).Text, Parse(All[1], new ResolvedReference(file.Name, Parse(file.SerializedData.ToBase64()))).Text);
    }

    [Theory]
    [InlineData("confluent", "meta type/decimal types/decimal")]
    [InlineData("google/protobuf", "any api descriptor duration empty field_mask source_context struct timestamp type wrappers")]
    [InlineData("google/protobuf", "compiler/plugin cpp_features c_sharp_features go_features java_features")]
    [InlineData("google/type", "calendar_period color date datetime dayofweek decimal expr fraction interval latlng localized_text")]
    [InlineData("google/type", "money month phone_number postal_address quaternion timeofday")]
    public void A_built_in_import_needs_no_reference(string folder, string names) =>
        Assert.All(names.Split(' '), name => Build(Parse($"import '{folder}/{name}.proto';")));

    [Fact]
    public void An_indirect_import_is_visible_only_if_it_is_public()
    {
        Use("public");
        Assert.Throws<InvalidSchemaException>(() => Use(""));

        static void Use(string modifier) =>
            Parse(
                "import 'b'; message M { optional A a = 1; }",
                [new("b", Parse($"import {modifier} 'a';", [new("a", Parse("message A {}"))]))]
            );
    }

    [Theory]
    [InlineData("bool a = 1; M b = 2;", ".M b = 0x2 [json_name = 'b']; bool a = 1;", true)]
    [InlineData("reserved 3, 1, 2;", "reserved 1 to 3;", true)]
    [InlineData("enum E { A = 0; B = 1; C = 2; }", "enum E { A = 0; C = 2; B = 1; }", true)]
    [InlineData(
        "map<bool, M> a = 1;",
        "repeated AEntry a = 1; message AEntry { option map_entry = true; bool key = 1; M value = 2; }",
        true
    )]
    [InlineData("message A {} message B {}", "message B {} message A {}", false)]
    [InlineData("message A {} map<bool, M> b = 1;", "map<bool, M> b = 1; message A {}", false)]
    public void Normalization_ignores_only_what_has_no_meaning(string a, string b, bool isEqual) =>
        Assert.Equal(
            isEqual,
            Parse($"{Proto3} message M {{ {a} }}").NormalizedText == Parse($"{Proto3} message M {{ {b} }}").NormalizedText
        );

    [Theory]
    [InlineData("", "is empty")]
    [InlineData("AAAA", "neither .proto text nor")]
    [InlineData("mAYB", "unsupported field 99")]
    [InlineData("message M {\n  optional X x = 1; }", "line 2, column 3: 'M.x': the type 'X' is unknown")]
    [InlineData("message M {", "the end of the schema")]
    [InlineData("/* a", "no closing '*/'")]
    [InlineData("import 'a", "no closing quote")]
    [InlineData(@"import '\q';", "invalid escape")]
    [InlineData(@"import '\ud800';", "invalid Unicode")]
    [InlineData(@"option go_package = '\xff';", "not valid UTF-8")]
    [InlineData("edition = '2024';", "not supported")]
    [InlineData("package a; package b;", "declared twice")]
    [InlineData("import '../a.proto';", "add a reference")]
    [InlineData("import 'confluent/meta.proto'; import 'confluent/meta.proto';", "imported twice")]
    [InlineData("import 'confluent/meta.proto'; message confluent {}", "conflicts with")]
    [InlineData("message M { int32 a = 1; }", "needs optional")]
    [InlineData("message M { optional int32 a = 1 [default = 2147483648]; }", "expected an integer")]
    [InlineData("message M { repeated int32 a = 1 [default = 1]; }", "cannot have a default")]
    [InlineData("message M { optional E a = 1 [default = B]; enum E { A = 1; } }", "not a value")]
    [InlineData("message M { optional group gA = 1 {} }", "capital letter")]
    [InlineData("message M {} extend M { optional M a = 1; }", "no extension range")]
    [InlineData("message M { extensions 1; } extend M { optional M a = 1; optional M b = 1; }", "already used")]
    [InlineData("message M { extensions 1; } extend M { required M a = 1; }", "cannot be required")]
    [InlineData("service S { rpc A(X) returns (X); }", "'X' is unknown")]
    [InlineData("option (x) = 1;", "'x' is unknown")]
    [InlineData("option go_package = 'a'; option go_package = 'b';", "set twice")]
    [InlineData("option go_package = {};", "type string")]
    [InlineData("option features.enum_type = OPEN;", "need an edition")]
    public void An_invalid_file_is_rejected(string text, string expected) => Assert.Contains(expected, Reject(text));

    [Theory]
    [InlineData("M a = 1; M b = 1;", "'M.b': field number 1 is already used")]
    [InlineData("M a = 1; M a = 2;", "already defined")]
    [InlineData("M a = 0;", "0 is invalid")]
    [InlineData("M a = 19000;", "19000 is invalid")]
    [InlineData("M a = 536870912;", "536870912 is invalid")]
    [InlineData("M a = 5; reserved 9, 3 to 5, 1;", "5 is reserved")]
    [InlineData("M a = 5; reserved 'a';", "name is reserved")]
    [InlineData("reserved 1 to 5, 5;", "overlaps")]
    [InlineData("M a_b = 1; M aB = 2;", "same JSON name")]
    [InlineData("required M a = 1;", "only proto2")]
    [InlineData("group A = 1 {}", "only proto2")]
    [InlineData("bool a = 1 [default = true];", "no defaults")]
    [InlineData("repeated M a = 1 [packed = true];", "can be packed")]
    [InlineData("extensions 1;", "no extension ranges")]
    [InlineData("oneof o {}", "needs a field")]
    [InlineData("oneof o { repeated M a = 1; }", "cannot have a label")]
    [InlineData("map<float, M> a = 1;", "map key")]
    [InlineData("repeated map<bool, M> a = 1;", "cannot have a label")]
    [InlineData("option map_entry = true;", "needs exactly")]
    [InlineData("enum E {}", "needs a value")]
    [InlineData("enum E { A = 1; }", "must be 0")]
    [InlineData("enum E { A = 0; B = 0; }", "allow_alias")]
    [InlineData("enum E { A = 0; } enum F { A = 0; }", "already defined")]
    [InlineData("message A {} message M {} M.A a = 1;", "'M.A' is unknown")]
    public void An_invalid_proto3_message_is_rejected(string body, string expected) =>
        Assert.Contains(expected, Reject($"{Proto3} message M {{ {body} }}"));
}
