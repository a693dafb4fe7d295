using System.Text;

namespace ActorPhysics.Samples.Banking.Tests;

public sealed class TransferCsvTests
{
    [Theory]
    [InlineData("7,8,1234.50,Café €")]
    [InlineData("from,payee,sum,note\n7.0,8.00,1234.500,Café €\n")]
    [InlineData("\"7\", \"8\",\"1,234.50\",\"Café €\"")]
    [InlineData("\uFEFFFROM;To; Amount ;Reference\r\n;;;\r\n7;8;1.234,5;Café €\r\n\r\n")]
    [InlineData("Payments, week 3, east, final\n\nreference;note;amount;to;from\nCafé €;a, b;1 234,50;8;7")]
    [InlineData("sep=;\nPayments;;;\n7;8;1234,50;Café €;")]
    [InlineData("\uFEFF7\t8\t1'234.50\tCafé €\r", 1200)]
    public void Files_as_spreadsheets_save_them_give_the_same_transfer(string text, int codePage = 65001)
    {
        Encoding encoding = Encoding.GetEncoding(codePage);

        Assert.Equal(new Transfer("Café €", "7", "8", 1234_50, MayComeAgain: true), Assert.Single(TransferCsv.Read(encoding.GetBytes(text))));
    }

    [Theory]
    [InlineData("1,2,3,a\n\n1,2,5,50,b", "row 3: expected 4 cells")]
    [InlineData("from,to,amount,reference,note\n1,2,5.50,7,a\n1,2,5,50,a", "row 3: the amount and the next cell")]
    [InlineData("from,to,reference,amount,note\n1,2,a,1,234.50", "row 2: the amount and the next cell")]
    [InlineData("1;2;1.000;a", "row 1: the amount '1.000' is ambiguous")]
    [InlineData("1,2,\"1,000\",a", "row 1: the amount '1,000' is ambiguous")]
    [InlineData("1,2,0.005,a", "row 1: the amount '0.005' has a fraction")]
    [InlineData("1,2,1.000.50,a", "row 1: the amount '1.000.50' is not a number")]
    [InlineData("1,2,five,a\n1,2,3,b", "row 1: the amount 'five' is not a number")]
    [InlineData("1,2,92233720368547758.08,a", "row 1: the amount '92233720368547758.08' is too large")]
    [InlineData("1,2,3,\"a\n1,2,3,b\n", "row 1: a quoted cell is not closed")]
    [InlineData("\n", "the file is empty")]
    [InlineData("1,2,3", "row 1: 'reference' is missing")]
    [InlineData("only some words", "row 1: 'to' is missing")]
    [InlineData("to,from,amount\n1,2,3", "row 1: the header needs exactly one column 'reference'")]
    [InlineData("PK\0\0", "this is not a text file")]
    public void A_bad_file_is_refused_with_row_and_cause(string text, string message) =>
        Assert.StartsWith(message, Assert.Throws<InvalidDataException>(() => TransferCsv.Read(Encoding.UTF8.GetBytes(text))).Message, StringComparison.Ordinal);

    [Fact]
    public void A_file_in_a_code_page_is_refused_with_the_remedy()
    {
        byte[] file = Encoding.Latin1.GetBytes("1,2,3,Café");

        var refusal = Assert.Throws<InvalidDataException>(() => TransferCsv.Read(file));

        Assert.EndsWith("save it as CSV in UTF-8", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_quote_inside_an_unquoted_cell_is_text() =>
        Assert.Equal(["12\" pipe", "b"], TransferCsv.Read("1,2,3,12\" pipe\n1,2,3,b"u8.ToArray()).Select(transfer => transfer.Id));

    [Fact]
    public void Written_text_is_never_a_formula() =>
        Assert.Equal("'=1+1,'@a,'-b,\"c, \"\"d\"\"\",-5.00" + Environment.NewLine, SpreadsheetText.Write([["=1+1", "@a", "-b", "c, \"d\"", -5m]]));
}
