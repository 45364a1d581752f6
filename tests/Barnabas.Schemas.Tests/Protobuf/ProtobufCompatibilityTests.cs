using static Barnabas.Schemas.Tests.Protobuf.ProtoSamples;

namespace Barnabas.Schemas.Tests.Protobuf;

public sealed class ProtobufCompatibilityTests
{
    [Theory]
    [InlineData("bool a = 1; bool b = 2;", "bool renamed = 1; M c = 3;", "")]
    [InlineData("int32 a = 1; sint32 b = 2; fixed64 c = 3;", "uint64 a = 1; sint64 b = 2; sfixed64 c = 3;", "")]
    [InlineData("string a = 1; M b = 2;", "repeated bytes a = 1; repeated M b = 2;", "")]
    [InlineData("E a = 1; enum E { A = 0; }", "int32 a = 1;", "")]
    [InlineData("map<bool, M> a = 1; map<bool, M> b = 2;", "map<bool, M> renamed = 1;", "")]
    [InlineData("optional M a = 1;", "oneof o { M a = 1; M b = 2; }", "")]
    [InlineData("oneof o { M a = 1; M b = 2; }", "oneof renamed { M a = 1; M b = 2; M c = 3; }", "")]
    [InlineData("message A {} message B {}", "message B {} message A {}", "")]
    [InlineData("message A {}", "", "M.A MESSAGE_REMOVED")]
    [InlineData("int32 a = 1;", "sint32 a = 1;", "M.a FIELD_SCALAR_KIND_CHANGED")]
    [InlineData("map<bool, float> a = 1;", "map<bool, double> a = 1;", "M.AEntry.value FIELD_SCALAR_KIND_CHANGED")]
    [InlineData("M a = 1;", "bytes a = 1;", "M.a FIELD_KIND_CHANGED")]
    [InlineData("M a = 1;", "A a = 1; message A {}", "M.a FIELD_NAMED_TYPE_CHANGED")]
    [InlineData("repeated bool a = 1;", "bool a = 1;", "M.a FIELD_NUMERIC_LABEL_CHANGED")]
    [InlineData("oneof o { M a = 1; M b = 2; }", "oneof o { M a = 1; }", "M.b ONEOF_FIELD_REMOVED")]
    [InlineData("oneof o { M a = 1; M b = 2; }", "oneof renamed { M a = 1; }", "M.b ONEOF_FIELD_REMOVED")]
    [InlineData("oneof o { M a = 1; M b = 2; }", "oneof o { M a = 1; } M b = 2;", "")]
    [InlineData("oneof o { M a = 1; M b = 2; }", "oneof o { M a = 1; } oneof p { M b = 2; }", "")]
    [InlineData("M a = 1; M b = 2;", "oneof o { M a = 1; M b = 2; }", "M.o MULTIPLE_FIELDS_MOVED_TO_ONEOF")]
    [InlineData("oneof o { M a = 1; } M b = 2;", "oneof o { M a = 1; M b = 2; }", "M.o FIELD_MOVED_TO_EXISTING_ONEOF")]
    public void A_changed_message_breaks_the_expected_rule(string writer, string reader, string expected) =>
        A_changed_file_breaks_the_expected_rule($"{Proto3} message M {{ {writer} }}", $"{Proto3} message M {{ {reader} }}", expected);

    [Theory]
    [InlineData("int32", ""), InlineData("string", "FIELD_SCALAR_KIND_CHANGED")]
    public void A_type_that_moves_to_another_package_is_compared_by_its_fields(string type, string expected)
    {
        Assert.Equal(expected, string.Concat(Create("b.c", type).FindIncompatibilities(Create("a", "int32")).Select(found => found.Rule)));

        static ParsedSchema Create(string package, string type) =>
            Parse(
                $"{Proto3} import 't'; message M {{ {package}.T t = 1; }}",
                [new("t", Parse($"{Proto3} package {package}; message T {{ {type} a = 1; }}"))]
            );
    }

    [Theory]
    [InlineData("package a;", "package b;", "package PACKAGE_CHANGED")]
    [InlineData("message M { required M a = 1; }", "message M { optional M a = 1; }", "")]
    [InlineData("message M { optional M a = 1; }", "message M { required M a = 1; }", "M.a REQUIRED_FIELD_ADDED")]
    [InlineData("message M { required M a = 1; }", "message M {}", "M.a REQUIRED_FIELD_REMOVED")]
    [InlineData("message M { optional group A = 1 {} }", "message M { optional A a = 1; message A {} }", "M.a FIELD_KIND_CHANGED")]
    [InlineData("message M { optional M a = 1; }", "message M { extensions 1; } extend M { optional bool a = 1; }", "a FIELD_KIND_CHANGED")]
    [InlineData(
        "message M { optional M a = 1; }",
        "edition = '2023'; option features.message_encoding = DELIMITED; message M { M a = 1; }",
        "M.a FIELD_KIND_CHANGED"
    )]
    public void A_changed_file_breaks_the_expected_rule(string writer, string reader, string expected) =>
        Assert.Equal(
            expected,
            string.Join(", ", Parse(reader).FindIncompatibilities(Parse(writer)).Select(found => $"{found.Path} {found.Rule}"))
        );
}
