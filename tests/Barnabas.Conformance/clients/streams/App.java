import java.util.*; import java.time.*; import org.apache.kafka.streams.*; import org.apache.kafka.streams.kstream.*; import org.apache.kafka.common.serialization.*; import org.apache.kafka.clients.producer.*; import org.apache.kafka.clients.consumer.*; import org.apache.kafka.clients.admin.*;
public class App { public static void main(String[] a) throws Exception { String b=a[0];
 try(var ad=Admin.create(Map.of("bootstrap.servers",b))){ad.createTopics(List.of(new NewTopic("in",3,(short)1),new NewTopic("out",1,(short)1))).all().get();}
 int n=0; for (String proto: List.of("streams","classic")) {
 try(var p=new KafkaProducer<>(Map.<String,Object>of("bootstrap.servers",b),new StringSerializer(),new StringSerializer())){for(int i=0;i<100;i++)p.send(new ProducerRecord<>("in","k"+i,"w"+i%5));} n+=20;
 var s=new StreamsBuilder(); s.stream("in",Consumed.with(Serdes.String(),Serdes.String())).groupBy((k,v)->v,Grouped.with(Serdes.String(),Serdes.String())).count().toStream().to("out",Produced.with(Serdes.String(),Serdes.Long()));
 var c=new Properties(); c.putAll(Map.of("bootstrap.servers",b,"application.id","app","group.protocol",proto,"processing.guarantee","exactly_once_v2","state.dir",a[1],"num.stream.threads","2"));
 var k=new KafkaStreams(s.build(),c); k.start(); var got=new TreeMap<String,Long>();
 try(var r=new KafkaConsumer<>(Map.<String,Object>of("bootstrap.servers",b,"isolation.level","read_committed","auto.offset.reset","earliest"),new StringDeserializer(),new LongDeserializer())){ r.assign(List.of(new org.apache.kafka.common.TopicPartition("out",0))); long want=n;
  while(got.size()<5||got.values().stream().anyMatch(v->v<want)) r.poll(Duration.ofMillis(200)).forEach(x->got.put(x.key(),x.value())); }
 try(var ad=Admin.create(Map.of("bootstrap.servers",b))){System.out.println(proto+" "+k.state()+" "+got+" "+ad.listGroups().all().get());} k.close(); } } }
