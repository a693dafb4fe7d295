using ActorPhysics.Akka;
using ActorPhysics.Akka.Groups;
using Akka.Actor;
using Akka.Hosting;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddHealthChecks();
builder.Services.AddAkka("bank", akka => akka
    .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
    .WithActorPhysics(physics =>
    {
        builder.Configuration.GetSection("Physics").Bind(physics, binder => binder.ErrorOnUnknownConfiguration = true);
        physics.AddGroup<Bank>("bank");
    }));
builder.Services.ConfigureHttpJsonOptions(json =>
{
    json.SerializerOptions.RespectNullableAnnotations = true;
    json.SerializerOptions.RespectRequiredConstructorParameters = true;
});

var app = builder.Build();
app.MapPost("/deposits", (Deposit deposit, IRequiredActor<Bank> bank) => AskAsync(bank.ActorRef, deposit));
app.MapGet("/accounts/{account}", (string account, IRequiredActor<Bank> bank) => AskAsync(bank.ActorRef, new AskBalance(account)));
app.MapHealthChecks("/healthz", new() { Predicate = check => check.Tags.Contains("live") });
app.MapHealthChecks("/readyz", new() { Predicate = check => check.Tags.Contains("ready") });
app.Run();

static async Task<IResult> AskAsync(IActorRef machine, object message)
{
    try
    {
        return Results.Ok(await machine.Ask(message));
    }
    catch (OperationException failure)
    {
        // A caller that repeats a command which may have taken effect can apply it twice.
        return Results.Problem(failure.Message, extensions: [new("mayHaveTakenEffect", failure.MayHaveTakenEffect)]);
    }
}
