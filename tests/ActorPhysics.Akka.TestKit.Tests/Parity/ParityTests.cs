using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Configuration;
using Akka.Actor;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Akka.Testing.Tests.Parity;

/// <summary>The same code must have the same result on a node, in the host in memory, and in the tester.</summary>
public sealed class ParityTests(ParityHosts hosts) : IClassFixture<ParityHosts>
{
    [Theory]
    [InlineData("count, count", "2")]
    [InlineData("fill, edit items", "299")]
    [InlineData("fill, edit items, read items", "299 299 new")]
    [InlineData("fill, clear items, edit items, read items", "1 1 new")]
    [InlineData("fill, delete, read items", "0 0 ")]
    [InlineData("read the clock", "True")]
    [InlineData("read an ambient value", "none")]
    [InlineData("read a request value", "acme")]
    [InlineData("see the caller's culture", "False")]
    [InlineData("format for a culture", "9,50")]
    [InlineData("name a zone of IANA", "done")]
    [InlineData("name a zone of Windows", "done")]
    [InlineData("store too much", "TooLarge")]
    [InlineData("store too large an item", "TooLarge")]
    [InlineData("store an undeclared subclass", "NotStorable")]
    [InlineData("reply too much", "TooLarge")]
    [InlineData("send too much", "TooLarge")]
    [InlineData("send what nobody handles", "UnknownRequest")]
    [InlineData("name a timer at length", "InvalidRequest")]
    public async Task A_handler_has_the_same_result_everywhere(string steps, string expected)
    {
        var tester = new EntityTester<Probe, ProbeState> { RequiresNodeParity = true };
        using IDisposable tenant = RequestValues.Set("tenant", "acme");
        Probe.Ambient.Value = "the caller's";
        CultureInfo.CurrentCulture = new CultureInfo("tr-TR") { NumberFormat = { CurrencySymbol = "shells" } };

        string onNode = await ResultOfAsync(steps, step => ParityHosts.EntitiesOf(hosts.Node).Get<Probe>(steps).AskAsync(step));
        string inMemory = await ResultOfAsync(steps, step => ParityHosts.EntitiesOf(hosts.InMemory).Get<Probe>(steps).AskAsync(step));
        string inTester = await ResultOfAsync(steps, step => tester.AskAsync(step));

        Assert.Equal((expected, expected, expected), (onNode, inMemory, inTester));
    }

    /// <summary>On a node it fails unless the read wins a race.</summary>
    [Fact]
    public async Task A_read_of_an_item_that_nobody_awaits_fails_in_the_tester()
    {
        var tester = new EntityTester<Probe, ProbeState>();

        Assert.Equal("HandlerFailed", await ResultOfAsync("fill, forget an await", step => tester.AskAsync(step)));
    }

    [Fact]
    public void Both_hosts_offer_the_same_services()
    {
        Assert.Empty(ServicesOf(hosts.InMemory).Except(ServicesOf(hosts.Node)));
        Assert.Empty(ServicesOf(hosts.Node).Except(ServicesOf(hosts.InMemory)));

        static IEnumerable<Type> ServicesOf(WebApplication app) =>
            app.Services.GetRequiredService<IServiceCollection>().Select(each => each.ServiceType)
                .Where(type => type.IsVisible && !type.IsDefined(typeof(ExperimentalAttribute), inherit: false));
    }

    [Fact]
    public void Both_hosts_have_the_same_limits()
    {
        NodeOptions onNode = OptionsOf(hosts.Node);
        NodeOptions inMemory = OptionsOf(hosts.InMemory);

        Assert.Equivalent(onNode.Limits, inMemory.Limits, strict: true);
        Assert.Equivalent(onNode.Entities, inMemory.Entities, strict: true);
        Assert.Equivalent(onNode.Effects with { DrainTimeout = TimeSpan.Zero }, inMemory.Effects, strict: true);

        static NodeOptions OptionsOf(WebApplication app) => app.Services.GetRequiredService<ActorSystem>().GetActorPhysics().Settings.Options;
    }

    [Fact]
    public async Task A_route_can_take_the_clock_on_both_hosts()
    {
        foreach (WebApplication app in (WebApplication[])[hosts.InMemory, hosts.Node])
        {
            using HttpClient http = app.GetTestClient();
            Assert.Equal(HttpStatusCode.OK, (await http.GetAsync("/year", CancellationToken.None)).StatusCode);
        }
    }

    private static async Task<string> ResultOfAsync(string steps, Func<Attempt, Task<string>> ask)
    {
        try
        {
            string reply = "";
            foreach (string step in steps.Split(", "))
            {
                reply = await ask(new Attempt(step));
            }

            return reply;
        }
        catch (Exception fault) when (fault is EntityException or InvalidOperationException or ArgumentException)
        {
            // The tester passes on what the handler threw.
            return $"{(fault as EntityException)?.Failure ?? EntityFailure.HandlerFailed}";
        }
    }
}
