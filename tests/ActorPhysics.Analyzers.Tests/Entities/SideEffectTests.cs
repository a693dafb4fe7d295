using static ActorPhysics.Analyzers.Tests.Entities.EntityExample;

namespace ActorPhysics.Analyzers.Tests.Entities;

public sealed class SideEffectTests
{
    private const string EntityFramework = """
        namespace Microsoft.EntityFrameworkCore { public class DbContext { public Task<int> SaveChangesAsync() => Task.FromResult(0); } }
        public class ShopContext : Microsoft.EntityFrameworkCore.DbContext;
        """;

    [Theory]
    [InlineData("""await [|http.PostAsync("/a", null)|]; await [|http.PutAsJsonAsync("/a", 1)|]; await [|http.DeleteAsync("/a")|];""")]
    [InlineData("""using var request = new HttpRequestMessage(HttpMethod.Post, "/a"); await [|http.SendAsync(request)|];""")]
    [InlineData("""await [|new System.Net.Mail.SmtpClient().SendMailAsync("a", "b", "c", "d")|];""")]
    [InlineData("""[|File.AppendAllText("a", "b")|]; [|new FileInfo("a").Delete()|]; using var writer = [|new StreamWriter("a")|];""")]
    [InlineData("await [|new ShopContext().SaveChangesAsync()|];")]
    [InlineData("System.Data.Common.DbCommand command = null!; await [|command.ExecuteNonQueryAsync()|];")]
    [InlineData("""var stock = entities.Get<Stock>("a"); await [|stock.AskAsync(new Reserve(1))|];""")]
    [InlineData("await [|entities.TransactAsync(inner => Task.CompletedTask)|];")]
    [InlineData("""Save(); void Save() => [|File.Delete("a")|];""")]
    public async Task A_side_effect_is_reported_in_a_handler_and_in_a_transaction(string statements)
    {
        await VerifyAsync("AP0106", Handling(statements), EntityFramework);
        await VerifyAsync("AP0106", Transacting(statements), EntityFramework);
        await VerifyAsync("AP0106", Calling(Marks.Remove(statements)), EntityFramework);
    }

    [Theory]
    [InlineData("""await http.GetStringAsync("/a"); await http.SendAsync(new HttpRequestMessage(HttpMethod.Get, "/a"));""")]
    [InlineData("""File.ReadAllText("a"); using var writer = new StreamWriter(new MemoryStream()); Console.WriteLine(1);""")]
    [InlineData("System.Data.Common.DbCommand command = null!; await command.ExecuteReaderAsync();")]
    [InlineData("""await entities.States<Data>().GetAsync("a"); string id = entities.Get<Stock>("a").Id;""")]
    public async Task Reads_and_logs_are_accepted(string statements)
    {
        await VerifyAsync("AP0106", Handling($"""{statements} log.LogInformation("done");"""));
        await VerifyAsync("AP0106", Transacting($"""{statements} await transaction.Get<Stock>("a").AskAsync(new Reserve(1));"""));
    }

    [Fact]
    public Task The_methods_of_the_entity_are_read_if_a_handler_reaches_them() => VerifyAsync("AP0106", """
        public abstract class Base : Entity<Data>
        {
            public void Handle(Go go) => Step();
            protected abstract void Step();
            protected void Save() => [|File.Delete("a")|];
        }
        public class Derived : Base
        {
            protected override void Step() { Save(); Step(); Service.Refresh(); }
            public static void Install() => File.Delete("b");
        }
        static class Service { public static void Refresh() => File.Delete("c"); }
        """);

    [Fact]
    public Task Every_form_of_a_transaction_s_body_is_read() => VerifyAsync("AP0106", Calling(
        """
        await entities.TransactAsync(context, 1, transaction => [|http.DeleteAsync("/http")|]);
        await entities.TransactAsync(Method);
        await entities.TransactAsync(Local);
        Func<EntityTransaction, Task> body = transaction => Helper();
        await entities.TransactAsync("key", 1, body);
        Task Local(EntityTransaction transaction) => [|http.DeleteAsync("/local")|];
        """,
        """
        Task Method(EntityTransaction transaction) => [|http.DeleteAsync("/method")|];
        Task Helper() => [|http.DeleteAsync("/helper")|];
        Task Either(EntityTransaction? transaction) => transaction is null ? entities.TransactAsync(each => Either(each)) : Task.CompletedTask;
        """));
}
