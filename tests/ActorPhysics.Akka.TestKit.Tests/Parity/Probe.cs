using System.Globalization;
using ActorPhysics.Entities;

namespace ActorPhysics.Akka.Testing.Tests.Parity;

public sealed record Attempt(string What, string Text = "") : IRequest<string>;

public class Animal;

public sealed class Dog : Animal
{
    public int Tricks { get; set; } = 1;
}

public sealed class ProbeState
{
    public int Count { get; set; }
    public string Text { get; set; } = "";
    public Animal? Pet { get; set; }
}

/// <summary>Does what ordinary handlers do, their mistakes included.</summary>
public sealed class Probe(TimeProvider time) : Entity<ProbeState>
{
    public static readonly AsyncLocal<string> Ambient = new();
    public static readonly string TooLong = new('x', 300_000);

    private DurableMap<string> Items => MapOf<string>("items");

    public async Task<string> HandleAsync(Attempt attempt) => attempt.What switch
    {
        "count" => $"{++State.Count}",
        "fill" => Do(() => Enumerable.Range(0, 300).ToList().ForEach(number => Items.Set($"{number:D3}", "old"))),
        "edit items" => await EditItemsAsync(),
        "clear items" => Do(Items.Clear),
        "delete" => Do(Delete),
        "read items" => $"{await Items.CountAsync()} {await Items.ReadAsync().CountAsync()} {await Items.GetAsync("001")}",
        "forget an await" => Do(() => CopyItem()),
        "read the clock" => $"{time.GetUtcNow() >= Now}",
        "read an ambient value" => Ambient.Value ?? "none",
        "read a request value" => RequestValues.Get("tenant") ?? "none",
        "see the caller's culture" => $"{CultureInfo.CurrentCulture.NumberFormat.CurrencySymbol == "shells"}",
        "format for a culture" => 9.5m.ToString("N2", CultureInfo.GetCultureInfo("de-DE")),
        "name a zone of IANA" => Do(() => SetCronTimer("report", "0 9 29 2 *", "Europe/Berlin", attempt)),
        "name a zone of Windows" => Do(() => SetCronTimer("report", "0 9 29 2 *", "W. Europe Standard Time", attempt)),
        "store too much" => Do(() => State.Text = TooLong),
        "store too large an item" => Do(() => Items.Set("large", TooLong)),
        "store an undeclared subclass" => Do(() => State.Pet = new Dog()),
        "reply too much" => TooLong,
        "send too much" => Do(() => Send<Probe>("other", attempt with { Text = TooLong })),
        "send what nobody handles" => Do(() => Send<Probe>("other", new Dog())),
        "name a timer at length" => Do(() => SetTimer(TooLong[..513], TimeSpan.FromDays(1), attempt)),
        _ => throw new RefusedException("no such attempt"),
    };

    private static string Do(Action action)
    {
        action();
        return "done";
    }

    private async void CopyItem() => Keep(await Items.GetAsync("001"));

    private void Keep(string? text) => State.Text = text ?? "";

    private async Task<string> EditItemsAsync()
    {
        Items.Set("001", "new");
        Items.Remove("002");
        Items.Remove("0025");
        return $"{await Items.CountAsync()}";
    }
}
